- name: Name the time servers
  ansible.builtin.copy:
    content: "{{ hellojohn_time_servers | map('regex_replace', '^(.+)$', 'server \\1 iburst') | join('\n') }}\n"
    dest: /etc/chrony/sources.d/hellojohn.sources
    mode: "0644"
  register: hellojohn_time_sources

- name: Run chrony
  ansible.builtin.systemd:
    name: chrony
    enabled: true
    state: "{{ 'restarted' if hellojohn_time_sources is changed else 'started' }}"
    daemon_reload: true

# It resets the primary's machine if Patroni hangs. A container would reset its host.
- name: Give Patroni a watchdog
  ansible.builtin.shell: |
    set -eu
    if [ ! -e /dev/watchdog ]; then
      modprobe softdog || exit 0
      echo softdog >/etc/modules-load.d/softdog.conf
    fi
    chown postgres /dev/watchdog
    echo 'KERNEL=="watchdog", OWNER="postgres"' >/etc/udev/rules.d/60-patroni.rules
    echo set up
  args:
    creates: /etc/udev/rules.d/60-patroni.rules
  register: hellojohn_watchdog
  changed_when: hellojohn_watchdog.stdout == 'set up'
  when: not hellojohn_found.is_container

- name: Give up the floating IP address of an earlier run
  ansible.builtin.systemd:
    name: keepalived
    enabled: false
    state: stopped
  when: not hellojohn_floating_address and hellojohn_found.record.floating_address | default('') != ''
