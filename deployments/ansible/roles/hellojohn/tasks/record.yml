- name: Record the machine's place in the cluster
  ansible.builtin.template:
    src: machine.json.j2
    dest: /etc/hellojohn-playbook/machine.json
    mode: "0644"
