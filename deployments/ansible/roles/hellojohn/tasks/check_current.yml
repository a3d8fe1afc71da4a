# Stops a play that would act on the wrong side of a promotion.
- name: Check that no promotion is unfinished
  ansible.builtin.assert:
    that: not hellojohn_state.promoting
    fail_msg: The promotion of {{ hellojohn_state.active }} is unfinished. Run promote.yml again with -e site={{ hellojohn_state.active }}.
    quiet: true

- name: Check that the machine has missed no promotion
  ansible.builtin.assert:
    that: not hellojohn_is_outdated | bool
    fail_msg: >-
      {{ hellojohn_state.active }} has been promoted, and this machine has the old data.
      {{ 'Empty it, and run replace.yml with -e machine=' ~ inventory_hostname if hellojohn_is_active else 'Run fence.yml with -e site=' ~ hellojohn_site }}.
    quiet: true
