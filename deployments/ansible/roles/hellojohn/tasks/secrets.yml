- name: Make the secrets that are missing
  ansible.builtin.command:
    argv: "{{ [role_path ~ '/files/make-secrets', hellojohn_secrets, hellojohn_days, inventory_hostname] + hellojohn_site_members }}"
  vars:
    # A month apart, so that the nodes' certificates do not expire together.
    hellojohn_days: "{{ 825 - 30 * (hellojohn_addresses | sort).index(inventory_hostname) }}"
  delegate_to: localhost
  become: false
  # The first machine makes the CAs and the passwords for all.
  throttle: 1
  changed_when: not hellojohn_found.record
