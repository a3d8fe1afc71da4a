# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/try-install
# The playbook, from empty machines through their care to the loss of a site; sourced by scripts/try-install.

# shellcheck source=scripts/lib/install/ssh_machines.sh
. "$HJ_ROOT/scripts/lib/install/ssh_machines.sh"
# shellcheck source=scripts/lib/install/provider.sh
. "$HJ_ROOT/scripts/lib/install/provider.sh"
# shellcheck source=scripts/lib/install/ansible_operator.sh
. "$HJ_ROOT/scripts/lib/install/ansible_operator.sh"
# shellcheck source=scripts/lib/package/deb.sh
. "$HJ_ROOT/scripts/lib/package/deb.sh"
# shellcheck source=scripts/lib/release.sh
. "$HJ_ROOT/scripts/lib/release.sh"

# Sets $previous_package: the previous release as its own scripts package it.
package_previous_release() {
  local program=${HELLOJOHN_PREVIOUS_BUILD:-}
  [[ -n $program ]] || program=$(released_build "$PREVIOUS_RELEASE" dev) || die "this clone lacks $PREVIOUS_RELEASE; run 'git fetch --unshallow'"
  git clone --quiet --shared --no-checkout "$HJ_ROOT" "$work/previous"
  git -C "$work/previous" checkout --quiet "$PREVIOUS_RELEASE"
  # The scripts of 0.4 take the first libgcc that they find.
  LD_LIBRARY_PATH=$(find_system_libraries) quietly "$work/previous/scripts/package" --binary "$program" --out "$work/previous-package" deb
  previous_package=$(echo "$work"/previous-package/*.deb)
}

refuse_bad_input() {
  refused 'is not for other.example.net' install -e hellojohn_host_name=other.example.net
  refused 'does not share /var/tmp' install -e hellojohn_backup_location=/var/tmp
  on_machine 2 install -D /dev/null /var/lib/patroni/data/PG_VERSION
  refused 'It has: /var/lib/patroni' install
  on_machine 2 rm -r /var/lib/patroni
  [[ ! -e $site/secrets ]] || die "a refused run has made secrets"
}

# The operator forgets that the load balancer hides the clients' addresses.
install_first_site() {
  start_load_balancer
  point_host_name "$BALANCED"
  interrupted_at 'Copy the package' install
  interrupted_at "Change Patroni's settings" install
  fails_with "THE CONSOLE IS OPEN TO ALL WHO REACH $HOST_NAME" install
}

check_installation() {
  local link secret
  link=$(grep -o "https://$HOST_NAME/[^\"]*token=[^\"]*" "$work/play.log") || die "the play has shown no link"
  [[ $(curl_at "$FIRST" -L -b '' "$link") == *'type="password"'* ]] || die "the administrator's link shows no form"
  while read -r secret; do
    ! grep -qF -e "$secret" "$work"/play*.log || die "the play has printed a secret"
  done < <(cut -d= -f2- "$site"/secrets/{master-keys.env,wal-archive.key,database/*.password} && sed -sn 2p "$site"/secrets/*/*key.pem &&
    cat "$work/sudo-password" - <<<"$STORAGE_SECRET")
  bucket_has 'login/hellojohn/*'
  bucket_has 'login/postgresql/*/backup/hellojohn/*F'
  mv "$site/secrets" "$site/secrets.away"
  refused 'does not have the secrets of this cluster' install
  mv "$site/secrets.away" "$site/secrets"
  cp "$site/secrets/master-keys.env" "$work/"
  sed -i 's/^SIGNING_MASTER_KEY=/&other/' "$site/secrets/master-keys.env"
  refused 'a master key that master-keys.env lacks' install
  cp "$work/master-keys.env" "$site/secrets/"
  create_tenant
  rm "$site/secrets/installed"
  set_variable hellojohn_load_balancer_addresses "[$private_network.$LOAD_BALANCER]"
  start_load_balancer send-proxy-v2
  play install
  reported "Through $HOST_NAME, the nodes see this client as $public_network.254. The console is closed to it."
  ! grep -q 'token=' "$work/play.log" || die "the play has invited an administrator to a cluster that is in use"
  [[ -e $site/secrets/installed ]] || die "the play has not noted again that the cluster has run"
  changes_nothing install
}

# check_entrance ADDRESS CLIENT
check_entrance() {
  expect "the client's address through $1" "$2" "$(address_seen "$1")"
  expect "the console through $1" 403 "$(console_status "$1")"
  ! "${outside[@]}" curl -s -m 2 --noproxy '*' -o /dev/null "http://$1:8080/livez" || die "the firewall lets a stranger reach a node at $1"
}

check_networks() {
  local address
  for address in "$BALANCED" "$FIRST" "$public_network.1"; do check_entrance "$address" "$public_network.254"; done
  if has_ipv6; then
    for address in "$LOAD_BALANCER" 1; do check_entrance "[$public_ipv6::$address]" "$public_ipv6::254"; done
  else
    skip "the playbook with IPv6: this machine has none"
  fi
  expect "the console in the private network" 200 \
    "$(ip netns exec "hj-machine$STORAGE" curl -sk -m 30 --noproxy '*' -o /dev/null -w '%{http_code}' "https://$private_network.1:9443/login")"
  note "the nodes see the client's address, and only the private network reaches the console"
}

# floats_beside N: one other machine has the floating address, and this machine's packets reach it.
floats_beside() {
  local holder
  holder=$(find_floating)
  [[ $holder == [123] && $holder != "$1" && $("${outside[@]}" ip neighbour show "$FIRST") == *"$(mac_address "$holder")"* ]] &&
    curl_at "$FIRST" -m 3 -o /dev/null "https://$HOST_NAME/.well-known/jwks.json" 2>/dev/null
}

# The machine with the floating address loses the private network, and keeps the public one.
move_floating_address() {
  local holder began=$SECONDS
  holder=$(find_floating)
  ip link set "hj-private$holder" nomaster
  wait_for 25 floats_beside "$holder" || die "the floating address has not left machine $holder; it is at: $(find_floating)"
  note "the floating address has moved within $((SECONDS - began)) s"
  join_bridges "$holder"
  quietly on_machine "$holder" /usr/local/lib/hellojohn-playbook/wait-healthy 240 </dev/null
}

upgrade_cluster() {
  use_package "$packages"/hellojohn_*.deb
  play upgrade
  local n
  for n in 1 2 3; do
    expect "the version of node$n" "$(dpkg-deb -f "$site"/hellojohn_*.deb Version)" "$(node_readiness "$n" | jq -r .build.version)"
  done
  for n in 1 2 3; do doctor_finds_nothing on_machine "$n" hj; done
}

reboot_machines() {
  local n
  for n in 1 2 3; do on_machine "$n" touch /run/before-reboot; done
  play reboot
  for n in 1 2 3; do on_machine "$n" test ! -e /run/before-reboot || die "machine $n was not rebooted"; done
}

# What the servers of a machine present: HAProxy, etcd, Patroni, PostgreSQL and the node.
presented_serials() {
  local port options
  for port in 443 2379 8008 5432 8200; do
    options=()
    if ((port == 5432)); then options=(-starttls postgres); fi
    { on_machine "$1" timeout 10 openssl s_client "${options[@]}" -connect "$private_network.$1:$port" </dev/null 2>/dev/null || true; } |
      openssl x509 -noout -serial
  done
}

renew_certificates() {
  local n
  for n in 1 2 3; do presented_serials "$n"; done >"$work/serials"
  issue_public_certificate
  play certificates
  for n in 1 2 3; do presented_serials "$n"; done >"$work/new-serials"
  expect "servers with a new certificate" 15 "$(grep -cvxFf "$work/serials" "$work/new-serials")"
}

# The new machine has Debian 13. It must also work as the primary, and share the WAL archive with the others.
replace_primary() {
  local n other
  n=$(find_primary 1 2 3)
  destroy_machine "$n"
  create_machine "$n" "$debian_13_root"
  refused "Run replace.yml with -e machine=node$n" install
  play replace -e "machine=node$n"
  other=$(find_primary 1 2 3)
  quietly on_machine "$other" patronictl -c /etc/patroni switchover --force --candidate "node$n" </dev/null
  quietly on_machine "$n" bash -e <<'END'
cd /
/usr/local/lib/hellojohn-playbook/wait-healthy 240
/usr/local/lib/hellojohn-playbook/is-primary
runuser -u postgres -- /opt/patroni/postgresql/pg_amcheck --install-missing --heapallindexed hellojohn
runuser -u postgres -- psql hellojohn -c 'DROP EXTENSION amcheck'
systemctl start hellojohn-backup hellojohn-base-backup
END
  # The older pgBackRest restores the newer one's backup.
  quietly on_machine "$other" runuser -u postgres -- sh -ec \
    'pgbackrest --stanza=hellojohn --pg1-path=/var/tmp/restored restore && rm -r /var/tmp/restored' </dev/null
  note "Debian 13 runs the primary, its indexes are sound, and Debian 12 restores its base backup"
}

add_second_site() {
  create_machine 4
  echo "    second_site: { hosts: { $(machine_entry 4) }, vars: { hellojohn_floating_address: $SECOND } }" \
    >>"$site/inventory.yml"
  play install
  reported "Through $SECOND, the nodes see this client as $public_network.254."
  wait_for 30 has_metric 1 'hellojohn_second_site_connected 1' || die "the first site does not report the second one"
}

# Its load balancer and its bucket are lost with it.
lose_first_site() {
  local began promotion lost_since
  refused 'first_site still answers' promote -e site=second_site
  start_load "$BALANCED"
  # The link between the sites fails first, so that the first one acknowledges writes which never arrive.
  on_machine 4 nft "add table ip cut; add chain ip cut in { type filter hook input priority -10; }; add rule ip cut in ip saddr $private_network.1-$private_network.3 drop"
  sleep 10
  cut_off 1 2 3 "$LOAD_BALANCER" "$STORAGE"
  stop_load
  on_machine 4 nft delete table ip cut

  began=$SECONDS
  fails_with 'Users can log in, but the backup has failed' promote -e site=second_site -e older_sessions=keep &
  promotion=$!
  wait_for 300 user_load login "$SECOND" 2>/dev/null >&2 || die "no login at the second site, 300 s after the command"
  note "a user logged in at the second site $((SECONDS - began)) s after the command"
  ((SECONDS - began <= 60)) || note "that misses the aim of a minute"
  wait "$promotion"
  lost_since=$(sed -n 's/.* accepted after \([^ ]*\) are missing.*/\1/p' "$work/play.log")
  check_load "$SECOND" --lost-since "$lost_since"
  point_host_name "$SECOND"
}

move_backups_to_directory() {
  set_variable hellojohn_backup_location /mnt/backups
  play install --limit second_site
  compgen -G "$work/backups/postgresql/*/backup/hellojohn/*F" >/dev/null || die "the directory has no base backup"
}

# The old site returns with two machines that have run all the time, and one that boots.
return_first_site() {
  local n cluster
  cluster=$(node_readiness 4 | jq -r .cluster.cluster_id)
  power_off 3
  reconnect 1 2 3 "$LOAD_BALANCER"
  power_on 3
  for n in 1 2 3; do wait_for 120 is_fenced "$n" || die "machine $n has not fenced itself"; done
  expect "the start of the booted machine's node" 0 "$(on_machine 3 systemctl show -P ExecMainStartTimestampMonotonic hellojohn)"
  refused 'Run fence.yml with -e site=first_site' install
  refused 'this play needs its machines too' install --limit first_site
  refused 'second_site was promoted last' fence -e site=second_site
  play fence -e site=first_site
  for n in 1 2 3 4; do expect "the cluster of node$n" "$cluster" "$(node_readiness "$n" | jq -r .cluster.cluster_id)"; done
  expect "the role of the old site" learner "$(node_readiness 1 | jq -r .cluster.role)"
  on_machine 1 sh -c 'test -e /var/lib/patroni/data.before-*/PG_VERSION' || die "the old site's database was not kept"
  wait_for 30 has_metric 4 'hellojohn_second_site_connected 1' || die "the promoted site does not report its standby"
}

# A planned promotion fences the active site first, and so loses nothing.
move_back() {
  start_load "$SECOND"
  play promote -e site=first_site -e other_site_answers=confirmed -e older_sessions=keep
  stop_load
  check_load "$BALANCED"
  point_host_name "$BALANCED"
  # The first site gets a new bucket.
  reconnect "$STORAGE"
  start_storage "$work/public-ca"
  set_variable hellojohn_backup_location "$BUCKET"
  play fence -e site=second_site
}

# Runs the commands of the manual's page where its comments say.
upgrade_postgresql() {
  local primary block where n
  offer_next_postgresql 1 2 3 4 || return 0
  primary=$(find_primary 1 2 3)
  awk -v to="$work/block" '/^<!-- (on|with) .* -->$/ { file = sprintf("%s-%02d", to, ++count); print "# " $0 >file; next }
    /^```$/ { file = "" } file && !/^```/ { print >file }' "$HJ_ROOT/docs/operate/postgresql-upgrade.md"
  for block in "$work"/block-*; do
    where=$(head -n 1 "$block")
    for n in 1 2 3 4; do
      case $where in
        *'on the primary'*) ((n == primary)) || continue ;;
        *'on the standbys'*) ((n != primary && n != 4)) || continue ;;
        *'with Ansible'*) continue ;;
      esac
      quietly on_machine "$n" bash -ec "$(<"$block")" </dev/null
    done
  done
  play fence -e site=second_site -e copy_anew=true
  for n in 1 2 3 4; do expect "PostgreSQL of machine $n" 17 "$(on_machine "$n" cat /var/lib/patroni/data/PG_VERSION)"; done
}

# All machines are lost. The secrets and the backups are left.
restore_everything() {
  local n
  quietly on_machine "$(find_primary 1 2 3)" systemctl start hellojohn-backup </dev/null
  for n in 1 2 3 4; do destroy_machine "$n"; done
  for n in 1 2 3; do create_machine "$n"; done
  write_inventory
  # These have no load balancer, and the host name leads nowhere yet.
  point_host_name ''
  refused 'Add -e restore=true' install
  if offer_next_postgresql; then
    play install -e restore=true -e hellojohn_new_postgresql=17
  else
    play install -e restore=true
  fi
  reported "NOT CHECKED: no node has logged a request to $HOST_NAME"
  user_load login "$FIRST"
}

# Last, because the users do not trust this CA. The site has only the load balancer from here on.
renew_by_acme() {
  local n
  start_acme_ca "$work/public-ca" "$HOST_NAME"
  set_variable hellojohn_floating_address '""'
  set_variable hellojohn_load_balancer_addresses "[$private_network.$LOAD_BALANCER]"
  printf '        %s\n' "hellojohn_public_address: $BALANCED" "hellojohn_acme_directory: https://$public_network.$ACME_CA:14000/dir" \
    >>"$site/inventory.yml"
  play install
  reported "Through $BALANCED, the nodes see this client as $public_network.254. The console is closed to it."
  for n in 1 2 3; do
    on_machine "$n" systemctl --quiet is-active hellojohn-certificate.timer </dev/null || die "machine $n has no timer for its certificate"
    # Without its first line, the certificate is due.
    quietly on_machine "$n" sh -ec 'sed -i "1{/^# For /d}" /etc/haproxy/hellojohn.pem
      systemctl start hellojohn-certificate
      grep -q "^# For " /etc/haproxy/hellojohn.pem' </dev/null
    [[ $(on_machine "$n" openssl s_client -connect 127.0.0.1:443 </dev/null 2>&1) == *'Pebble Intermediate'* ]] ||
      die "machine $n presents no certificate of the ACME CA"
  done
  changes_nothing install
}

try_ansible() {
  local n
  use_minio ansible && use_machines ansible || return 0
  trap 'status=$?; stop_load; remove_services; remove_machines $status' EXIT
  use_ansible
  package_previous_release
  unpack_playbook
  prepare_inventory "$previous_package"
  start_storage "$work/public-ca"
  for n in 1 2 3; do create_machine "$n"; done

  refuse_bad_input
  install_first_site
  check_installation
  check_networks
  under_load "$FIRST" move_floating_address
  under_load "$BALANCED" upgrade_cluster reboot_machines renew_certificates replace_primary add_second_site
  lose_first_site
  under_load "$SECOND" move_backups_to_directory return_first_site
  move_back
  under_load "$FIRST" upgrade_postgresql
  restore_everything
  renew_by_acme
}
