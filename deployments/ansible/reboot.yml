# Reboots one machine at a time, after it has handed the primary over. See docs/install/ha-cluster.md.
#
#   ansible-playbook -i inventory.yml reboot.yml [--limit node2]
- name: Check the cluster
  hosts: first_site:second_site
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check the cluster
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: begin_care

- name: Reboot one machine at a time
  hosts: first_site:second_site
  serial: 1
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check the health
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: wait_healthy

    - name: Hand the primary over
      ansible.builtin.command: "{{ hellojohn_scripts }}/hand-over"
      register: hellojohn_hand_over
      changed_when: hellojohn_hand_over.stdout != ''

    # In this order, so that the floating IP address leaves before its load balancer.
    - name: Take the machine out of the traffic
      ansible.builtin.systemd:
        name: "{{ item }}"
        state: stopped
      loop: "{{ hellojohn_proxies[1:] + ['hellojohn'] }}"

    - name: Reboot
      ansible.builtin.reboot:
        # The kernel's boot id would not change in a container.
        boot_time_command: systemctl show -p UserspaceTimestamp -p UserspaceTimestampMonotonic
        reboot_timeout: 1800

    - name: Check the health
      ansible.builtin.import_role:
        name: hellojohn
        tasks_from: wait_healthy
