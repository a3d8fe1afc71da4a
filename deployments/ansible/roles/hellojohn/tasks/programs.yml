- name: Make the playbook's directories
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    mode: "0755"
  loop: [/etc/hellojohn-playbook, /var/lib/hellojohn-playbook]

# Debian would start etcd and HAProxy with their default settings.
- name: Fence a new machine until it has its settings
  ansible.builtin.copy:
    content: ""
    dest: /etc/hellojohn-playbook/fenced
    mode: "0644"
  when: not hellojohn_found.record

- name: Record the machine
  ansible.builtin.import_tasks: record.yml

- name: Copy the scripts and the units
  ansible.builtin.import_tasks: put_files.yml
  vars:
    hellojohn_what: the scripts and the units
    hellojohn_files:
      - { from: "{{ role_path }}/files/scripts/*", to: "{{ hellojohn_scripts }}/", mode: 755 }
      - { from: "{{ role_path }}/files/units/*", to: /etc/systemd/system/ }
      - { from: "{{ hellojohn_shipped }}/patroni/guard-lock", to: /opt/patroni/, mode: 755 }
      - { from: "{{ hellojohn_shipped }}/patroni/watch-disk", to: /opt/patroni/, mode: 755 }
      - { from: "{{ hellojohn_shipped }}/patroni/*.service", to: /etc/systemd/system/ }
      - { from: "{{ hellojohn_shipped }}/patroni/*.timer", to: /etc/systemd/system/ }
      - { from: "{{ hellojohn_shipped }}/patroni/etcd-restart.conf", to: /etc/systemd/system/etcd.service.d/ }
      - { from: "{{ role_path }}/files/keep-hellojohn-table.conf", to: /etc/systemd/system/nftables.service.d/ }
      - { from: "{{ role_path }}/files/fence.conf", to: /etc/systemd/system/etcd.service.d/ }
      - { from: "{{ role_path }}/files/fence.conf", to: /etc/systemd/system/patroni.service.d/ }
      - { from: "{{ role_path }}/files/fence.conf", to: /etc/systemd/system/haproxy.service.d/ }
      - { from: "{{ role_path }}/files/fence.conf", to: /etc/systemd/system/keepalived.service.d/ }
      - { from: "{{ role_path }}/files/fence.conf", to: /etc/systemd/system/hellojohn.service.d/ }
      - { from: "{{ role_path }}/files/fence.conf", to: /etc/systemd/system/hellojohn-backup.service.d/ }
      - { from: "{{ role_path }}/files/fence.conf", to: /etc/systemd/system/hellojohn-base-backup.service.d/ }
      - { from: "{{ role_path }}/files/fence.conf", to: /etc/systemd/system/hellojohn-archive-gap.service.d/ }

- name: Install Debian's tools
  ansible.builtin.apt:
    name: [chrony, curl, jq, kmod, nftables, openssl, postgresql-common, procps, python3-venv, udev]
    install_recommends: false
    update_cache: "{{ not hellojohn_found.has_node }}"
    lock_timeout: 300

- name: Keep Debian from making a PostgreSQL cluster of its own
  ansible.builtin.lineinfile:
    path: /etc/postgresql-common/createcluster.conf
    regexp: ^create_main_cluster
    line: create_main_cluster = false

- name: Find the cluster's version of PostgreSQL
  ansible.builtin.command: "{{ hellojohn_scripts }}/offer-postgresql {{ hellojohn_postgresql_version }}"
  register: hellojohn_offer
  changed_when: hellojohn_offer.stdout != ''
  when: hellojohn_postgresql_version != hellojohn_debian_postgresql[hellojohn_found.release]

- name: Install Debian's servers
  ansible.builtin.apt:
    name: "{{ ['etcd-server', 'etcd-client', 'postgresql-' ~ hellojohn_postgresql_version, 'pgbackrest'] + hellojohn_proxies }}"
    install_recommends: false
    lock_timeout: 300

- name: Install hellojohn
  ansible.builtin.import_tasks: package.yml
  when: not hellojohn_found.package

# Debian 12 has Patroni 3, which lacks quorum commit. The list is copied last, so it shows a finished installation.
- name: Install Patroni
  ansible.builtin.shell: |
    set -eu
    wanted=$(cat)
    if [ "$wanted" = "$(cat /opt/patroni/requirements.txt 2>/dev/null)" ] && /opt/patroni/bin/python -c 'import patroni'; then exit 0; fi
    umask 022
    python3 -m venv /opt/patroni
    echo "$wanted" >/opt/patroni/requirements.new
    /opt/patroni/bin/pip install --disable-pip-version-check -r /opt/patroni/requirements.new
    mv /opt/patroni/requirements.new /opt/patroni/requirements.txt
  args:
    stdin: "{{ lookup('file', hellojohn_shipped ~ '/patroni/requirements.txt') }}"
  register: hellojohn_patroni
  changed_when: hellojohn_patroni.stdout != ''

- name: Link the programs
  ansible.builtin.file:
    src: "{{ item.value }}"
    dest: "{{ item.key }}"
    state: link
  loop: "{{ hellojohn_links | dict2items }}"
  loop_control:
    label: "{{ item.key }}"
  vars:
    hellojohn_links:
      /opt/patroni/postgresql: /usr/lib/postgresql/{{ hellojohn_postgresql_version }}/bin
      /usr/local/bin/patronictl: /opt/patroni/bin/patronictl
      /usr/local/sbin/hj: "{{ hellojohn_scripts }}/hj"
