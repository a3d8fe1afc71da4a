- name: Check that the site is a running standby
  ansible.builtin.assert:
    that: hellojohn_faults | length == 0
    fail_msg: "{{ hellojohn_faults }}"
    quiet: true
  vars:
    hellojohn_faults: >-
      {{ [
        not (hellojohn_state.standby == hellojohn_site and hellojohn_found.has_node and hellojohn_found.postgresql)
          and 'This machine is no installed standby of ' ~ hellojohn_state.active ~ ', so it cannot be promoted.',
        hellojohn_found.is_fenced
          and 'This machine is fenced. If its data is the newest, remove /etc/hellojohn-playbook/fenced, and reboot it.',
        ansible_play_hosts | length * 2 <= hellojohn_site_machines | length
          and 'A promotion needs most machines of the site.',
      ] | select | list }}
