- name: Copy the certificates
  ansible.builtin.import_tasks: certificates.yml

- name: Give etcd its settings
  ansible.builtin.file:
    src: /etc/etcd/etcd.env
    dest: /etc/default/etcd
    state: link
    force: true
    follow: false

- name: Write the settings of the site
  ansible.builtin.import_tasks: site_settings.yml

- name: Set up the WAL archive
  ansible.builtin.import_tasks: archive.yml

- name: Write HAProxy's settings
  ansible.builtin.template:
    src: haproxy.cfg.j2
    dest: /etc/haproxy/haproxy.cfg
    mode: "0644"
    validate: /usr/sbin/haproxy -c -f %s

- name: Write keepalived's settings
  ansible.builtin.template:
    src: keepalived.conf.j2
    dest: /etc/keepalived/keepalived.conf
    mode: "0644"
  when: hellojohn_floating_address | length > 0

- name: Make the directories of the backups
  ansible.builtin.file:
    path: "{{ hellojohn_backup_root }}/{{ item.name }}"
    state: directory
    owner: "{{ item.user }}"
    mode: "0700"
  loop: &hellojohn_backup_directories
    - { name: hellojohn, user: hellojohn }
    - { name: postgresql, user: postgres }
  when: hellojohn_has_backup_directory and hellojohn_is_first

- name: Check that the services can write their backups
  ansible.builtin.shell: >-
    runuser -u {{ item.user }} -- test -w {{ hellojohn_backup_root | quote }}/{{ item.name }} ||
    { echo "The user {{ item.user }} cannot write there. It needs the same user id on all machines." >&2; exit 1; }
  loop: *hellojohn_backup_directories
  changed_when: false
  when: hellojohn_has_backup_directory

- name: Choose the machine that makes the backups
  ansible.builtin.template:
    src: backup.conf.j2
    dest: /etc/systemd/system/hellojohn-backup.service.d/machine.conf
    mode: "0644"

- name: Readmit a replaced machine
  ansible.builtin.import_tasks: readmit.yml
  when:
    - inventory_hostname == hellojohn_replaced | default('')
    - not hellojohn_found.is_in_etcd and hellojohn_site_machines | length > 1

- name: Let systemd read the units
  ansible.builtin.systemd:
    daemon_reload: true

- name: Lift the fence
  ansible.builtin.file:
    path: /etc/hellojohn-playbook/fenced
    state: absent
