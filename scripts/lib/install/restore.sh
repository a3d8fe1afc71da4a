# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/try-install and chart.sh
# The chart on a real Kubernetes node loses all volumes and its database, and comes back from the scheduled backup. No step
# uses `kubectl exec`. Sourced by scripts/try-install.

# shellcheck source=scripts/lib/install/chart.sh
. "$HJ_ROOT/scripts/lib/install/chart.sh"

api=http://hellojohn.default.svc

# call PATH [OPTION…]: prints the body of a successful answer.
call() {
  local answer
  answer=$(on_node curl -sS -m 30 --fail-with-body "$api$1" "${@:2}") || die "$1 failed: $answer"
  echo "$answer"
}

keep_bearer() { jq -er '"Authorization: Bearer " + (.access_token | strings)' >"$1"; }

install_chart() {
  quietly helm install hellojohn "$chart" --values values.yaml "$@" "${wait_options[@]}"
  wait_for 60 answers "$api/readyz" on_node || die "the Service does not answer"
}

# The trial's PostgreSQL is the database. A second release has it, so that the nodes get their secrets as files only.
start_database() {
  quietly kubectl apply --filename database.yaml
  quietly kubectl rollout status statefulset db-hellojohn-postgres --timeout 3m
}

install_with_backups() {
  helm template db "$chart" --show-only templates/trial.yaml --show-only templates/node-certificate.yaml \
    --set "publicUrl=$api,trial.enabled=true,trial.postgresImage=localhost/postgres:stand-in" >database.yaml
  start_database
  random_base64 24 | jq -R '{password: .}' | keep_login
  jq -j .password login.json | quietly kubectl create secret generic administrator --from-file password=/dev/stdin
  jq -n '{apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: {name: "backups"},
    spec: {accessModes: ["ReadWriteOnce"], resources: {requests: {storage: "1Gi"}}}}' | quietly kubectl create --filename -
  cat >values.yaml <<END
publicUrl: https://id.example.com
secretFiles:
  volume: {secret: {secretName: db-hellojohn-trial}}
  settings: [SIGNING_MASTER_KEY, SECRETBOX_MASTER_KEY, STORAGE_DSN]
nodeCertificate: {existingSecret: db-hellojohn-certificate}
firstAdministrator: {email: admin@example.com, passwordSecret: administrator}
seed: {volume: {configMap: {name: tenants}}}
apply: {files: {globex/tenant.yaml: "name: Globex"}}
extraObjects:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: tenants}, data: {seed.yaml: "tenants: [{slug: acme, name: Acme}]"}}
console: {enabled: true}
serviceAccount: {create: true}
networkPolicy: {enabled: true}
backup: {existingClaim: backups}
settings: {RATE_ENABLED: false, JWT_ACCESS_TTL: 1h, HTTP_SHUTDOWN_DELAY: 0}
END
  install_chart --set restore.enabled=false
  log_in "$api" on_node
  see_console http://hellojohn-console.default.svc:9080 on_node
}

enrol_totp() {
  call /v1/auth/login -d @login.json | keep_bearer bearer
  call /v1/mfa/totp/enroll -H @bearer -d '{}' | jq -er .secret_base32 >totp-secret
  call /v1/mfa/totp/verify -H @bearer -d "{\"code\": \"$(oathtool --totp --base32 @totp-secret)\"}" >recovery-codes.json
  pass_mfa recovery_code "$(jq -r '.recovery_codes[0]' recovery-codes.json)" | keep_bearer old-bearer
}

# pass_mfa FIELD CODE: logs in with the password and this second factor, and prints the tokens.
pass_mfa() {
  on_node curl -sS -m 30 "$api/v1/auth/login" -d @login.json | jq --arg field "$1" --arg code "$2" '{mfa_token, ($field): $code}' |
    call /v1/mfa/totp/challenge -d @-
}

take_scheduled_backup() {
  upgrade --set 'backup.schedule=* * * * *' --no-hooks
  quietly kubectl wait cronjob hellojohn-backup --for 'jsonpath={.status.lastSuccessfulTime}' --timeout 4m
}

# The node never gives a volume to a second claim, so the next pods get empty ones.
destroy_everything() {
  quietly helm uninstall hellojohn --cascade foreground "${wait_options[@]}"
  quietly kubectl delete statefulset db-hellojohn-postgres
  quietly kubectl delete persistentvolumeclaim --selector app.kubernetes.io/name=hellojohn --timeout 3m
  expect "the claims that are left" persistentvolumeclaim/backups "$(kubectl get persistentvolumeclaim -o name)"
}

check_restored() {
  expect "the user of the old token" admin@example.com "$(call /v1/me -H @old-bearer | jq -r .user.email)"
  # The next code, because the enrolment may have used the present one.
  pass_mfa code "$(oathtool --totp --base32 --now '30 seconds' @totp-secret)" | keep_bearer bearer
  expect "the seeded tenant" Acme "$(call /v1/admin/tenants/acme -H @bearer | jq -r .name)"
  expect "the applied tenant" Globex "$(call /v1/admin/tenants/globex -H @bearer | jq -r .name)"
  wait_for 120 voters_are 3 || die "the restored cluster does not have three voters after 120 s"
  note "the old token is valid, the administrator logs in with TOTP, and three nodes vote"
}

lose_and_restore() {
  need_command oathtool oathtool "it computes TOTP codes"
  load_image "$packages"/hellojohn-*-image-backup.tar
  step "install" install_with_backups
  enrol_totp
  step "the scheduled backup" take_scheduled_backup
  step "all volumes destroyed" destroy_everything
  step "an empty database" start_database
  step "restore" install_chart --set restore.enabled=true --set 'restore.extraArgs={--keep-sessions}'
  check_restored
}

try_restore() { with_kubernetes lose_and_restore; }
