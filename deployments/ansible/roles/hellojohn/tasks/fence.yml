# The primary stops last and cleanly, so that it sends all its WAL to the other site.
- name: Stop the traffic and the nodes
  ansible.builtin.command: "{{ hellojohn_scripts }}/fence --keep-database"
  args:
    removes: "{{ hellojohn_scripts }}/fence"
  register: hellojohn_fenced
  changed_when: hellojohn_fenced.stdout | default('') is match('fenced')

- name: Stop the standbys of PostgreSQL
  ansible.builtin.shell: "{{ hellojohn_scripts }}/is-primary || systemctl stop patroni"
  args:
    removes: /var/lib/patroni/data/postmaster.pid

# etcd stops after all of them, because Patroni gives up its lock there.
- name: Stop the primary of PostgreSQL
  ansible.builtin.systemd:
    name: patroni
    state: stopped
  when: hellojohn_fenced.stdout | default('skipped') is not match('skipped')

- name: Stop etcd
  ansible.builtin.command: "{{ hellojohn_scripts }}/fence"
  args:
    removes: "{{ hellojohn_scripts }}/fence"
  changed_when: false
