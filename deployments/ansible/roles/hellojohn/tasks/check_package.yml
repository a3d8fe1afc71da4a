- name: Check that there is one package
  ansible.builtin.assert:
    that: hellojohn_package_files | length == 1
    fail_msg: >-
      hellojohn_package: {{ hellojohn_package }} matches {{ hellojohn_package_files | length }} files in {{ inventory_dir }}.
      Put one Debian package of hellojohn there, or name it.
    quiet: true
