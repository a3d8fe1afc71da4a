# shellcheck shell=bash
# What the tests of the playbook share: check.sh, and the oldest and the newest ansible-core.

# shellcheck source=tests/scripts/lib/check.sh
. "$(dirname "${BASH_SOURCE[0]}")/check.sh"

# The oldest is that of Debian 12, with which operators run the playbook.
OLDEST_ANSIBLE=2.14.18 NEWEST_ANSIBLE=2.22.1
PLAYS=$HJ_ROOT/deployments/ansible
export OLDEST_ANSIBLE NEWEST_ANSIBLE LC_ALL=C.UTF-8 ANSIBLE_NOCOLOR=1 ANSIBLE_HOME=$work/ansible ANSIBLE_ROLES_PATH=$PLAYS/roles
# By default Ansible polls each millisecond, which takes most of a processor.
export ANSIBLE_CONFIG=$work/ansible.cfg
printf '%s\n' '[defaults]' 'internal_poll_interval = 0.02' >"$ANSIBLE_CONFIG"
# Each run of Ansible would compile its modules again.
unset PYTHONDONTWRITEBYTECODE
# Found now, because each environment puts its own Python first.
current_python=$(type -P python3 || echo python3)

# use_ansible_core VERSION: puts it first on the PATH, or is false.
use_ansible_core() {
  local venv python=$current_python
  # It does not run with a current Python.
  if [[ $1 == "$OLDEST_ANSIBLE" ]]; then python=/usr/bin/python3; fi
  venv=$(cargo_target_dir)/tools/ansible-$1
  if [[ ! -x $venv/bin/pip ]] && ! "$python" -m venv "$venv" 2>/dev/null; then
    skip "Python with venv is not installed: the playbook was not tried"
    return 1
  fi
  [[ -x $venv/bin/ansible-playbook ]] || timeout 300 "$venv/bin/pip" install --quiet --disable-pip-version-check --no-compile "ansible-core==$1" ||
    die "pip could not install ansible-core $1"
  PATH=$venv/bin:$PATH
}
