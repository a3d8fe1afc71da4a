- name: Check that the site has machines
  ansible.builtin.assert:
    that: site | default('') in ['first_site', 'second_site'] and groups[site] | default([]) | length > 0
    fail_msg: Name a site of the inventory with -e site=first_site or -e site=second_site.
    quiet: true
  run_once: true
