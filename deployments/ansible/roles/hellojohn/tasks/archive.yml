# A standby site does not read the archive, whose storage may be out of its reach.
- name: Let PostgreSQL use the WAL archive
  ansible.builtin.copy:
    src: "{{ hellojohn_shipped }}/patroni/{{ item }}"
    dest: /etc/patroni/
    owner: postgres
    mode: "0600"
  loop: "{{ hellojohn_archive_files }}"

- name: Remove unused settings of the WAL archive
  ansible.builtin.file:
    path: /etc/patroni/{{ item }}
    state: absent
  loop: "{{ ['archive.yml', 'restore.yml'] | difference(hellojohn_archive_files) }}"
