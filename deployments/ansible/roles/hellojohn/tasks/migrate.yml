- name: Run the pending migrations
  ansible.builtin.command: hj migrate --output json
  register: hellojohn_migration
  changed_when: hellojohn_migration.stdout is search('"migrations_run":.?[1-9]')
