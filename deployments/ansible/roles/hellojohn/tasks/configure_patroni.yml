- name: Change Patroni's settings in etcd
  ansible.builtin.command:
    argv: ["{{ hellojohn_scripts }}/configure-patroni", "{{ hellojohn_site_config | combine(hellojohn_site_slot) | to_json }}"]
  register: hellojohn_configured
  changed_when: hellojohn_configured.stdout != ''
  when: inventory_hostname == hellojohn_site_found[0].name
