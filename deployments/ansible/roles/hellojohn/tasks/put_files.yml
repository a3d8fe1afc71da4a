# Copies hellojohn_files: `from` is a pattern of files, and `to` a directory with a slash, or a file.
# It takes one command for all files. The module copy takes up to five for each.
- name: Copy {{ hellojohn_what }}
  ansible.builtin.command:
    argv: [bash, -c, "{{ lookup('file', 'put-files') }}"]
    stdin: |
      {% for entry in hellojohn_files %}
      {%   for file in query('fileglob', entry.from) %}
      {{ entry.to ~ (file | basename if entry.to.endswith('/') else '') }} {{ entry.owner | default('root') }} {{ entry.mode | default(644)
        }} {{ lookup('file', file, rstrip=false) | b64encode }}
      {%   endfor %}
      {% endfor %}
    stdin_add_newline: false
  register: hellojohn_copied
  changed_when: hellojohn_copied.stdout != ''
  failed_when: false
  # The input has private keys.
  no_log: true

- name: Check the copy of {{ hellojohn_what }}
  ansible.builtin.fail:
    msg: "{{ hellojohn_copied.stderr | default(hellojohn_copied.msg) }}"
  when: hellojohn_copied is not skipped and hellojohn_copied.rc | default(1) != 0
