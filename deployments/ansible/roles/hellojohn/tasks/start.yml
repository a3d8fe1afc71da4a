# Starts what does not run at one site. Running services take their changes later, one machine at a time.
- name: Start the database
  ansible.builtin.import_tasks: apply.yml
  vars:
    hellojohn_apply: --start-only etcd patroni

# First, because a standby site cannot follow without its replication slot.
- name: Tell Patroni about the sites
  ansible.builtin.import_tasks: configure_patroni.yml

- name: Wait for the database
  ansible.builtin.import_tasks: wait_healthy.yml
  vars:
    hellojohn_wait: "{{ hellojohn_health_seconds }} database"

- name: Restore the newest backup
  ansible.builtin.command: hj restore --missing-only
  changed_when: true
  when:
    - hellojohn_is_first and restore | default(false) | bool
    - hellojohn_site_found | selectattr('has_node') | list | length < 2

- name: Migrate the databases
  ansible.builtin.import_tasks: migrate.yml
  when: hellojohn_is_first

- name: Start the nodes and the load balancers
  ansible.builtin.import_tasks: apply.yml
  vars:
    hellojohn_apply: --start-only hellojohn {{ hellojohn_proxies | join(' ') }} hellojohn-site-check.timer

- name: Wait for the nodes
  ansible.builtin.import_tasks: wait_healthy.yml
  vars:
    hellojohn_wait: "{{ hellojohn_health_seconds }} nodes"
