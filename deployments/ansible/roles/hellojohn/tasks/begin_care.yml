# The start of a play that works on an installed cluster.
- name: Inspect the machines
  ansible.builtin.import_tasks: inspect.yml

- name: Check the state of the sites
  ansible.builtin.import_tasks: check_current.yml

- name: Check that the machine is installed
  ansible.builtin.assert:
    that: hellojohn_found.has_node
    fail_msg: This machine has no node. Run install.yml, or replace.yml if it replaces a lost machine.
    quiet: true

- name: Check the health
  ansible.builtin.import_tasks: wait_healthy.yml
  vars:
    hellojohn_wait: 30 database nodes
