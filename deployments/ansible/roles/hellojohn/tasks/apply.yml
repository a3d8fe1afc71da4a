# Takes the arguments of apply-settings in hellojohn_apply.
- name: Start or update {{ hellojohn_apply }}
  ansible.builtin.command: "{{ hellojohn_scripts }}/apply-settings {{ hellojohn_apply }}"
  register: hellojohn_applied
  changed_when: hellojohn_applied.stdout != ''
