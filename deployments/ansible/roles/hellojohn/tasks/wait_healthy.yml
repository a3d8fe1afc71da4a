# hellojohn_wait can give other arguments to wait-healthy.
- name: Wait until the site is healthy
  ansible.builtin.command: "{{ hellojohn_scripts }}/wait-healthy {{ hellojohn_wait | default(hellojohn_health_seconds) }}"
  changed_when: false
