# Installs the package of hellojohn_package, one machine at a time. An older package rolls back. See docs/operate/upgrade.md.
#
#   ansible-playbook -i inventory.yml upgrade.yml
- name: Check the cluster, and make a backup
  hosts: first_site:second_site
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check the cluster
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: begin_care

    - name: Check the package
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: check_package

    - name: Make a backup
      ansible.builtin.systemd:
        name: hellojohn-backup
        state: started

    - name: Ask for the node's role
      ansible.builtin.uri:
        url: http://127.0.0.1:8080/readyz
        use_proxy: false
      register: hellojohn_readiness

    - name: Put the leader last
      ansible.builtin.group_by:
        key: hellojohn_{{ 'leader' if hellojohn_readiness.json.cluster.role == 'leader' else 'followers' }}
      changed_when: false

- name: Upgrade one machine at a time
  hosts: hellojohn_followers:hellojohn_leader
  serial: 1
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Install the package
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: package

    - name: Check the settings with the new program
      ansible.builtin.command: hj config check --offline
      changed_when: false

    - name: Migrate the databases
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: migrate

    - name: Restart the node
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: apply
      vars:
        hellojohn_apply: hellojohn

    - name: Check the health
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: wait_healthy
