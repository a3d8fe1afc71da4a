# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/try-install
# The archive's Helm chart on a real Kubernetes node: a trial, then an installation with Secrets of its own that is upgraded,
# rolled back, disrupted and resized under logins; sourced by scripts/try-install.

# shellcheck source=scripts/lib/install/checks.sh
. "$HJ_ROOT/scripts/lib/install/checks.sh"
# shellcheck source=scripts/lib/install/podman.sh
. "$HJ_ROOT/scripts/lib/install/podman.sh"
# shellcheck source=scripts/lib/install/debian_root.sh
. "$HJ_ROOT/scripts/lib/install/debian_root.sh"
# shellcheck source=scripts/lib/install/stand_ins.sh
. "$HJ_ROOT/scripts/lib/install/stand_ins.sh"
# shellcheck source=scripts/lib/install/kubernetes.sh
. "$HJ_ROOT/scripts/lib/install/kubernetes.sh"

wait_options=(--wait --timeout 6m)

# in_pod POD ARGUMENT…: a command of hellojohn there.
in_pod() { kubectl exec "$1" -- hellojohn "${@:2}"; }

# seed_and_log_in SERVICE
seed_and_log_in() {
  in_pod "$1-0" seed --output json | keep_login
  log_in "http://$1.default.svc" on_node
}

# The chart runs PostgreSQL as 999, which is its user in the official image. initdb needs a name for that id.
save_postgres_image() {
  make_stand_ins
  sed -E 's/^postgres:x:[0-9]+/postgres:x:999/' "$debian_root/etc/passwd" >passwd
  quietly podman create --name stand-in --network none localhost/postgres:stand-in
  podman cp passwd stand-in:/etc/passwd
  stand_in postgres
  quietly podman save --output postgres.tar localhost/postgres:stand-in
}

try_trial() {
  local values=(--set "publicUrl=http://localhost:8080,trial.enabled=true,trial.postgresImage=localhost/postgres:stand-in")
  quietly helm install trial "$chart" "${values[@]}" "${wait_options[@]}"
  seed_and_log_in trial-hellojohn
  local before
  before=$(kubectl get secret trial-hellojohn-{trial,certificate} -o 'jsonpath={..data}')
  quietly helm upgrade trial "$chart" "${values[@]}" "${wait_options[@]}"
  [[ $(kubectl get secret trial-hellojohn-{trial,certificate} -o 'jsonpath={..data}') == "$before" ]] ||
    die "an upgrade has changed the keys of the trial"
  # Its PostgreSQL serves the next installation.
  quietly kubectl scale statefulset trial-hellojohn --replicas 0
}

# As docs/install/kubernetes.md has it.
install_with_secrets() {
  local dsn
  dsn=$(kubectl get secret trial-hellojohn-trial -o 'jsonpath={.data.STORAGE_DSN}' | base64 -d)
  quietly kubectl exec trial-hellojohn-postgres-0 -- createdb --username hellojohn second
  printf '%s\n' "SIGNING_MASTER_KEY=$(random_base64 48)" "SECRETBOX_MASTER_KEY=$(random_base64 32)" \
    "STORAGE_DSN=${dsn%/*}/second" >secrets.env
  quietly kubectl create secret generic hellojohn --from-env-file secrets.env
  quietly "$work"/hellojohn-*/bin/hellojohn cluster certs --out certs --node hellojohn-node
  quietly kubectl create secret generic hellojohn-node --from-file ca.crt=certs/ca.pem \
    --from-file tls.crt=certs/hellojohn-node.pem --from-file tls.key=certs/hellojohn-node-key.pem
  # Its variables would be settings of the nodes.
  quietly kubectl create service clusterip smtp --tcp 25
  cat >values.yaml <<END
publicUrl: https://id.example.com
existingSecret: hellojohn
nodeCertificate: {existingSecret: hellojohn-node}
ingress: {enabled: true, tlsSecret: id-example-com}
trustedProxies: [10.244.0.0/24]
# All logins come from one address, and the processors are Kubernetes', too.
settings: {RATE_ENABLED: false, ARGON2_MEMORY_KIB: 64, ARGON2_ITERATIONS: 1}
END
  quietly helm install hellojohn "$chart" --values values.yaml "${wait_options[@]}"
  seed_and_log_in hellojohn
  HELLOJOHN_BEARER=$(in_pod hellojohn-0 admin mint-token) quietly on_node "$work"/hellojohn-*/bin/hellojohn \
    cluster snapshot save control-plane.snap --url http://hellojohn.default.svc
}

# step NAME COMMAND…: the requests meanwhile count for this name.
step() {
  local began=$SECONDS
  echo "$1" >step.new && mv step.new step
  "${@:2}"
  note "$1: $((SECONDS - began)) s"
}

upgrade() { quietly helm upgrade hellojohn "$chart" --reuse-values "$@" "${wait_options[@]}"; }
pods() { kubectl get pod hellojohn-{0,1,2} -o "jsonpath={.items[*]$1}"; }

# all_run IMAGE: waits for the end of the rollout.
all_run() {
  quietly kubectl rollout status statefulset hellojohn --timeout 5m
  expect "the images of the pods" "$1 $1 $1" "$(pods '.spec.containers[0].image')"
}

roll_forward() {
  quietly on_node ctr --namespace k8s.io images tag "$image" "${image%:*}:next"
  upgrade --set image.tag=next
  all_run "${image%:*}:next"
}

roll_back() {
  quietly helm rollback hellojohn "${wait_options[@]}"
  all_run "$image"
}

budget_is() { [[ $(kubectl get poddisruptionbudget hellojohn -o 'jsonpath={.status.disruptionsAllowed}') == "$1" ]]; }

is_replaced() { [[ $(kubectl get pod "$1" -o 'jsonpath={.metadata.uid}' 2>/dev/null) != "$2" ]]; }

# wait_for_successor POD UID
wait_for_successor() {
  wait_for 90 is_replaced "$1" "$2" || die "$1 did not end in 90 s"
  quietly kubectl wait pod "$1" --for create --timeout 1m
  quietly kubectl wait pod "$1" --for condition=Ready --timeout 2m
  quietly in_pod "$1" cluster wait "$1"
}

delete_the_leader() {
  local leader uid
  leader=$(on_node curl -sS -m 10 http://hellojohn.default.svc/readyz | jq -er .cluster.leader_id)
  uid=$(kubectl get pod "$leader" -o 'jsonpath={.metadata.uid}')
  quietly kubectl delete pod "$leader" --wait=false
  wait_for_successor "$leader" "$uid"
}

evict() {
  jq -n --arg name "$1" '{apiVersion: "policy/v1", kind: "Eviction", metadata: {$name}}' |
    kubectl create --raw "/api/v1/namespaces/default/pods/$1/eviction" -f - 2>&1
}

evict_two() {
  local uid answer
  wait_for 60 budget_is 1 || die "the budget allows no eviction of a healthy cluster"
  uid=$(kubectl get pod hellojohn-1 -o 'jsonpath={.metadata.uid}')
  quietly evict hellojohn-1
  if answer=$(evict hellojohn-2); then die "a second pod was evicted"; fi
  [[ $answer == *'disruption budget'* ]] || die "the second eviction failed for another reason: $answer"
  wait_for_successor hellojohn-1 "$uid"
}

# voters_are COUNT: and there is no other member.
voters_are() {
  on_node curl -sS -m 10 -H @bearer http://hellojohn.default.svc/v1/admin/cluster |
    jq -e --argjson count "$1" '[.members[]?.state] == [range($count) | "voter"]' >/dev/null
}

resize() {
  local before
  before=$(pods .metadata.uid)
  upgrade --set "nodes=$1"
  wait_for 180 voters_are "$1" || die "the cluster does not have $1 voters after 180 s"
  expect "the first three pods" "$before" "$(pods .metadata.uid)"
}

judge_traffic() {
  awk -F '\t' '
    !($1 in asked) { steps[++count] = $1 }
    { asked[$1]++ }
    $3 !~ /^20[01]$/ { failed[$1]++; if (++all <= 10) print "    " $0 }
    END {
      for (n = 1; n <= count; n++) printf "    %-28s %5d requests, %d failed\n", steps[n], asked[steps[n]], failed[steps[n]]
      exit (all > 0 || count < 7)
    }' requests >&2 || die "requests failed, or a step had none"
}

remove_chart() {
  if (($1)) && [[ -e $work/kubernetes/ready ]]; then
    kubectl get pods >&2 || true
    in_pod hellojohn-0 cluster status --all >&2 || true
    kubectl logs --selector app.kubernetes.io/name=hellojohn --all-containers --ignore-errors --prefix --tail 2000 |
      grep -E 'WARN|ERROR|^\S+ error' | cut -c 1-400 | tail -n 30 >&2 || true
  fi
  touch "$work/stop"
  stop_kubernetes
  podman_remove_all 0
}

# with_kubernetes COMMAND: runs it with a node that has the images, and with the archive's chart in $chart.
with_kubernetes() {
  local chart
  find_kubernetes || return 0
  use_podman chart || return 0
  trap 'remove_chart $?' EXIT
  use_debian_root chart || return 0
  cd "$work" || exit
  save_postgres_image
  tar -xf "$packages"/hellojohn-*.tar.gz
  chart=$(echo "$work"/hellojohn-*/share/hellojohn/deployments/helm/hellojohn)
  step "a Kubernetes node" start_kubernetes
  load_image "$image_file"
  load_image postgres.tar
  "$1"
}

try_chart() { with_kubernetes install_and_disrupt; }

install_and_disrupt() {
  local traffic
  step "trial" try_trial
  step "install" install_with_secrets

  on_node "$HJ_ROOT/scripts/lib/install/chart-traffic" http://hellojohn.default.svc >requests &
  traffic=$!
  step "rolling upgrade" roll_forward
  step "roll-back" roll_back
  step "the leader's pod deleted" delete_the_leader
  step "two evictions" evict_two
  step "three nodes to five" resize 5
  step "back to three" resize 3
  step "to five again" resize 5
  touch stop
  wait "$traffic"
  judge_traffic
  expect "restarts of containers" "" "$(kubectl get pods -o 'jsonpath={..restartCount}' | tr -d '0 ')"
}
