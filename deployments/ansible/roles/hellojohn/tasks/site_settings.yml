# The files that change when a site is added or promoted.
- name: Write the firewall's rules
  ansible.builtin.template:
    src: firewall.nft.j2
    dest: /etc/hellojohn-playbook/firewall.nft
    mode: "0644"
    validate: /usr/sbin/nft --check -f %s

- name: Load the firewall's rules
  ansible.builtin.import_tasks: apply.yml
  vars:
    hellojohn_apply: hellojohn-firewall

- name: Write the node's settings
  ansible.builtin.template:
    src: node.env.j2
    dest: /etc/hellojohn/node.env
    group: hellojohn
    mode: "0640"
    validate: hellojohn --env-file %s config check --offline
  diff: false

- name: Write the site's settings for Patroni
  ansible.builtin.template:
    src: site.yml.j2
    dest: /etc/patroni/site.yml
    owner: postgres
    mode: "0600"

- name: Write the settings of the WAL archive
  ansible.builtin.template:
    src: pgbackrest.conf.j2
    dest: /etc/pgbackrest.conf
    owner: root
    group: postgres
    mode: "0640"
  diff: false
  when: hellojohn_backup_root | length > 0
