# The first step of promote.yml. The machine that runs Ansible asks too, because users may still reach a site that its peer has lost.
- name: Ask the other site from this one
  ansible.builtin.command:
    argv: "{{ ['bash', '-s'] + hellojohn_other_addresses }}"
    stdin: "{{ lookup('file', 'find-answering') }}"
  register: hellojohn_seen_from_site
  changed_when: false
  run_once: true

- name: Ask the other site from here
  ansible.builtin.command:
    argv: "{{ [role_path ~ '/files/find-answering'] + (hellojohn_other_addresses + hellojohn_outer_addresses) | unique }}"
  vars:
    hellojohn_outer_addresses: >-
      {%- set machines = hellojohn_other_machines | map('extract', hostvars) | list -%}
      {{ (machines | map(attribute='ansible_host', default='') | list + machines | map(attribute='hellojohn_floating_address', default='') | list)
         | select | list }}
  register: hellojohn_seen_from_here
  changed_when: false
  delegate_to: localhost
  become: false
  run_once: true

- name: Keep who has answered
  ansible.builtin.set_fact:
    hellojohn_answering: "{{ (hellojohn_seen_from_site.stdout_lines + hellojohn_seen_from_here.stdout_lines) | unique | sort }}"

- name: Check that the other site is gone
  ansible.builtin.assert:
    that: not hellojohn_answering or other_site_answers | default('') == 'confirmed'
    fail_msg: >-
      {{ hellojohn_other_site }} still answers at {{ hellojohn_answering | join(', ') }}. Two active sites would each accept writes.
      To promote {{ hellojohn_site }} anyway, add -e other_site_answers=confirmed. The play then fences the machines that it reaches by SSH.
    quiet: true
  run_once: true

# While the other site answers, there is time to wait for a standby that has everything.
- name: Check that the standby is up to date
  ansible.builtin.command: "{{ hellojohn_scripts }}/check-standby {{ 'streams' if hellojohn_answering else 'is-recent' }}"
  changed_when: false
  when: not accept_loss | default(false) | bool
