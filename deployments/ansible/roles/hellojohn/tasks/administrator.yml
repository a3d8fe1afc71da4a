# An interrupted run may have made a link, and a user gets only one a minute.
- name: Create the first administrator
  ansible.builtin.command:
    argv: ["{{ hellojohn_scripts }}/invite-administrator", "{{ hellojohn_administrator }}"]
  register: hellojohn_invitation
  until: hellojohn_invitation.stderr is not search('too_many_requests')
  retries: 4
  delay: 20
  changed_when: hellojohn_invitation.stdout != ''
  when: hellojohn_is_first and (hellojohn_secrets ~ '/installed') is not file
