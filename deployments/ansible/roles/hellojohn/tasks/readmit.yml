# etcd does not accept a known member with an empty disk.
- name: Register the machine in etcd again
  ansible.builtin.command:
    argv: ["{{ hellojohn_scripts }}/readmit-to-etcd", "{{ inventory_hostname }}"]
  delegate_to: "{{ hellojohn_site_machines | reject('eq', inventory_hostname) | first | default(inventory_hostname) }}"
  register: hellojohn_readmission
  changed_when: hellojohn_readmission.stdout != ''

- name: Let etcd join the running cluster
  ansible.builtin.copy:
    content: "[Service]\nEnvironment=ETCD_INITIAL_CLUSTER_STATE=existing\n"
    dest: /etc/systemd/system/etcd.service.d/join.conf
    mode: "0644"
