# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/try-install
# The Debian package under systemd: install, upgrade, purge, and install again; sourced by scripts/try-install.

# shellcheck source=scripts/lib/install/machine.sh
. "$HJ_ROOT/scripts/lib/install/machine.sh"

machine_apt() { quietly run_on_machine "DEBIAN_FRONTEND=noninteractive apt-get -y $*"; }
settings_sum() { run_on_machine 'sha256sum </etc/hellojohn/node.env'; }

# The timer's service makes a backup. It brings back the disk and the database, as the manual tells it.
back_up_and_restore() {
  quietly on_machine bash -e <<'END'
cd /
systemctl enable --now hellojohn-backup.timer
systemctl stop hellojohn-backup.timer
systemctl start hellojohn-backup || { journalctl -n 20 -o cat -u hellojohn-backup; exit 1; }
systemctl stop hellojohn
find /var/lib/hellojohn -mindepth 1 -delete
runuser -u postgres -- dropdb --force hellojohn
runuser -u postgres -- createdb -O hellojohn hellojohn
runuser -u hellojohn -- hellojohn --env-file /etc/hellojohn/node.env restore
systemctl start hellojohn
END
  wait_for_node
  log_in http://localhost:8080 on_machine
  note "the timer's backup brings back disk and database"
}

try_deb() {
  local process settings deb='/packages/hellojohn_*.deb'
  use_podman deb || return 0
  trap 'remove_machine $?' EXIT
  use_debian_root deb || return 0
  want_command lintian lintian "the Debian package was not checked against Debian's policy"
  if have lintian; then quietly timeout 900 lintian --allow-root --fail-on error,warning "$packages"/*.deb; fi
  boot_machine

  machine_apt install "$deb"
  expect "the service after the installation" inactive "$(run_on_machine 'systemctl show -P ActiveState hellojohn')"
  machine_apt purge hellojohn
  run_on_machine 'test ! -e /etc/hellojohn' || die "a purge left the settings of a node that never ran"

  machine_apt install "$deb"
  first_start
  back_up_and_restore
  process=$(node_process) settings=$(settings_sum)

  # dpkg takes the steps of an upgrade for the same version, too.
  machine_apt install --reinstall "$deb"
  expect "the settings after an upgrade" "$settings" "$(settings_sum)"
  expect "the node's process after an upgrade" "$process" "$(node_process)"
  note "an upgrade keeps the settings, and the node runs on"

  machine_apt purge hellojohn
  expect "directories that the purge says it keeps" 3 "$(grep -c 'is kept' "$work/said")"
  run_on_machine "test ! -e /proc/$process" || die "the node runs after a purge"
  expect "links to the unit after a purge" '' "$(run_on_machine 'find /etc/systemd -name "hellojohn*"')"
  expect "the settings after a purge" "$settings" "$(settings_sum)"
  machine_apt install "$deb"
  run_on_machine 'systemctl start hellojohn'
  wait_for_node
  log_in http://localhost:8080 on_machine
  note "a purge keeps master keys and disk"
}
