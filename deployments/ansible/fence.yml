# Fences the former active site, and makes it the standby of the promoted one. See docs/operate/second-site.md.
#
#   ansible-playbook -i inventory.yml fence.yml -e site=first_site
#
# Start it before you switch the machines on. With -e copy_anew=true, it also rebuilds a standby site that cannot catch up.
- name: Check the site's name
  hosts: first_site:second_site
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check the site's name
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: check_site_name

- name: Check that the other site is active
  hosts: first_site:second_site:!{{ site | default('all') }}
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Inspect the machines
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: inspect

    - name: Check the state of the sites
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: check_current

    - name: Check that this site is the active one
      ansible.builtin.assert:
        that: hellojohn_is_active and hellojohn_found.has_node
        fail_msg: "{{ site }} cannot become the standby, because {{ hellojohn_site }} is not active. Name the outdated site with -e site=NAME."
        quiet: true

- name: Fence each machine as soon as it answers
  hosts: "{{ site | default('all') }}"
  strategy: free
  become: true
  gather_facts: false
  tasks:
    - name: Wait for the machine
      ansible.builtin.wait_for_connection:
        timeout: 3600
        sleep: 1

    # A machine with a higher term is the active one, whatever the other site believes.
    - name: Stop the services, and keep them from starting
      ansible.builtin.shell: |
        set -eu
        term=$(jq .term /etc/hellojohn-playbook/machine.json)
        if [ "$term" -{{ 'le' if copy_anew | default(false) | bool else 'lt' }} {{ hellojohn_active_term }} ]; then
          /usr/local/lib/hellojohn-playbook/fence
        fi
      args:
        removes: /usr/local/lib/hellojohn-playbook/fence
      vars:
        hellojohn_active_term: "{{ hostvars[(groups.first_site + groups.second_site) | reject('in', groups[site]) | first].hellojohn_state.term }}"
      register: hellojohn_fenced
      changed_when: hellojohn_fenced.stdout | default('') is match('fenced')

- name: Set the old data aside
  hosts: first_site:second_site
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Inspect the machines
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: inspect

    - name: Check that the site is not the active one
      ansible.builtin.assert:
        that: site != hellojohn_state.active
        fail_msg: "{{ site }} was promoted last, so it keeps its data. Name the other site with -e site=NAME."
        quiet: true

    - name: Empty the outdated machines
      when:
        - hellojohn_site == site and hellojohn_found.record | length > 0
        - hellojohn_is_outdated | bool or copy_anew | default(false) | bool
      block:
        - name: Move the data aside
          ansible.builtin.command: "{{ hellojohn_scripts }}/set-aside node database"
          register: hellojohn_set_aside
          changed_when: hellojohn_set_aside.stdout != ''

        - name: Say where the old data is
          ansible.builtin.debug:
            msg: "{{ ['The old data has the writes of the lost time. Remove it when you no longer need it:'] + hellojohn_set_aside.stdout_lines }}"

        - name: Record the new term
          ansible.builtin.import_role:
            name: hellojohn
            tasks_from: record

- name: Make the site the standby
  ansible.builtin.import_playbook: install.yml
