# shellcheck shell=bash disable=SC2034 # the variables are for the scripts that source this file
# What the playbook's scripts on a machine share.
set -euo pipefail
cd /
PATH=/usr/local/lib/hellojohn-playbook:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin

# No service starts while this file exists.
FENCE=/etc/hellojohn-playbook/fenced
# record FILTER: reads what the playbook has recorded about this machine.
record() { jq -r "$1" /etc/hellojohn-playbook/machine.json; }
name=$(record .name) address=$(record .address)

export PATRONICTL_CONFIG_FILE=/etc/patroni ETCDCTL_ENDPOINTS=https://$address:2379
export ETCDCTL_CACERT=/etc/etcd/ca.pem ETCDCTL_CERT=/etc/etcd/cert.pem ETCDCTL_KEY=/etc/etcd/key.pem

die() {
  echo "error: $*" >&2
  exit 1
}

# ask_patroni ADDRESS PATH [OPTION OF CURL]…
ask_patroni() {
  curl -fsS -m 3 --noproxy '*' --cacert /etc/patroni/ca.pem --cert /etc/patroni/cert.pem --key /etc/patroni/key.pem \
    "${@:3}" "https://$1:8008$2"
}

# wait_for SECONDS COMMAND…: polls until the command succeeds, and fails with its last output.
wait_for() {
  local deadline=$((SECONDS + $1)) said
  until said=$("${@:2}" 2>&1); do
    ((SECONDS < deadline)) || die "$name has waited $1 s: $said"
    sleep 0.5
  done
}
