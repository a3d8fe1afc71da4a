# Installs hellojohn's package, which restarts nothing.
- name: Copy the package
  ansible.builtin.copy:
    src: "{{ hellojohn_package_files[0] }}"
    dest: /var/lib/hellojohn-playbook/hellojohn.deb
    mode: "0644"

# The module apt would skip another build of the same version.
- name: Install the package
  ansible.builtin.shell: |
    set -euo pipefail
    package=/var/lib/hellojohn-playbook/hellojohn.deb
    if dpkg-deb --info $package md5sums | cmp -s - /var/lib/dpkg/info/hellojohn.md5sums && [[ -z $(dpkg --audit hellojohn) ]]; then exit 0; fi
    DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install -qy --no-install-recommends --reinstall --allow-downgrades $package
  args:
    executable: /bin/bash
  register: hellojohn_installation
  changed_when: hellojohn_installation.stdout != ''
