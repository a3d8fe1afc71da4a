#!/usr/bin/env bash
# A real kube-apiserver changes its signing key, and its pod goes on getting access tokens.
#
#   key-rotation.sh ISSUER CERTS PORT PORT PORT
#
#   ISSUER   the issuer of the tenant acme. Its node may call loopback addresses, and trusts CERTS/ca.pem
#   CERTS    what `hellojohn cluster certs --node localhost` wrote
#   PORT     free ports for etcd and the API server
#
# Needs hellojohn with an administrator's variables, etcd, kube-apiserver, curl, jq and openssl.
set -euo pipefail
tenant=$1 certs=$2 store=http://127.0.0.1:$3 peer=http://127.0.0.1:$4 port=$5
cluster=https://localhost:$port work=$(mktemp -d) etcd='' server='' failed=0
trap 'kill -9 $server $etcd; wait 2>/dev/null; rm -r "$work"' EXIT
cd "$work"

request() { curl -sS --max-time 30 --cacert "$certs/ca.pem" "$@"; }
kube() { request -f -H 'Authorization: Bearer root' "$cluster$1" "${@:2}"; }
create() { kube "$1" -H 'Content-Type: application/json' -d "$2"; }

# Starts the API server anew. It signs with the first key, and publishes all.
serve() {
  if [[ $server ]]; then
    kill -9 "$server"
    wait "$server" 2>/dev/null || true
  fi
  kube-apiserver --etcd-servers="$store" --bind-address=127.0.0.1 --secure-port="$port" --authorization-mode=RBAC \
    --token-auth-file=tokens.csv --tls-cert-file="$certs/localhost.pem" --tls-private-key-file="$certs/localhost-key.pem" \
    --service-account-issuer="$cluster" --service-account-jwks-uri="$cluster/openid/v1/jwks" \
    --service-account-signing-key-file="$1" "${@/#/--service-account-key-file=}" >server.log 2>&1 &
  server=$!
  local deadline=$((SECONDS + 90))
  until kube /readyz >/dev/null 2>&1; do
    ((SECONDS < deadline)) || { tail server.log && exit 1; }
    sleep 0.2
  done
}

# What the kubelet requests for the pod's projected volume.
pod_token() {
  create /api/v1/namespaces/shop/serviceaccounts/orders/token '{"spec": {"audiences": ["'"$tenant"'"],
    "expirationSeconds": 600, "boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": "orders"}}}' | jq -er .status.token
}

# grant CLIENT TOKEN
grant() {
  request "$tenant/oauth2/token" -H "X-Request-ID: rotation-$1" -d grant_type=client_credentials -d "client_id=$1" \
    -d client_assertion_type=urn:ietf:params:oauth:client-assertion-type:jwt-bearer -d "client_assertion=$2" |
    jq -r 'if .access_token then "granted" else "\(.error): \(.error_description)" end'
}

# expect WHAT PATTERN TEXT
expect() {
  if [[ $3 =~ $2 ]]; then echo "ok: $1"; else echo "FAILED: $1: $3" && failed=1; fi
}

# Adds an issuer and a client with this name. Prints the command's warnings.
trust() {
  jq -n --arg name "$1" --arg url "$cluster" --argjson keys "$2" \
    '{settings: {workloadIssuers: {($name): {url: $url, jwks: $keys}}}}' >issuer.json
  { hellojohn admin tenants put acme --file issuer.json >/dev/null; } 2>&1
  hellojohn admin clients put "$1" --tenant acme --type confidential --grant-type client_credentials \
    --workload '{"issuer": "'"$1"'", "subject": "system:serviceaccount:shop:orders"}' >/dev/null
}

echo 'root,root,root,"system:masters"' >tokens.csv
for key in old new; do openssl genrsa -out "$key.pem" 2048 2>/dev/null; done
etcd --data-dir etcd --unsafe-no-fsync --listen-client-urls "$store" --advertise-client-urls "$store" \
  --listen-peer-urls "$peer" >etcd.log 2>&1 &
etcd=$!
serve old.pem
{
  create /apis/rbac.authorization.k8s.io/v1/clusterrolebindings '{"metadata": {"name": "public-issuer"},
    "roleRef": {"kind": "ClusterRole", "name": "system:service-account-issuer-discovery"},
    "subjects": [{"kind": "Group", "name": "system:unauthenticated"}]}'
  create /api/v1/namespaces '{"metadata": {"name": "shop"}}'
  create /api/v1/namespaces/shop/serviceaccounts '{"metadata": {"name": "orders"}}'
  create /api/v1/namespaces/shop/pods '{"metadata": {"name": "orders"},
    "spec": {"serviceAccountName": "orders", "containers": [{"name": "orders", "image": "orders"}]}}'
} >/dev/null

expect "discovery gives no warning" '^0$' "$(trust discovered null | grep -c 'pasted keys')"
expect "pasted keys give a warning" 'warning: .*pasted keys' "$(trust pasted "$(kube /openid/v1/jwks)")"
old=$(pod_token)
expect "the pod gets in by discovery" '^granted' "$(grant discovered "$old")"
expect "the pod gets in by pasted keys" '^granted' "$(grant pasted "$old")"

serve new.pem old.pem
new=$(pod_token)
expect "the pod goes on with the new key" '^granted' "$(grant discovered "$new")"
expect "its earlier token still works" '^granted' "$(grant discovered "$old")"
refusal=$(grant pasted "$new")
expect "pasted keys win over discovery" '^invalid_client' "$refusal"
expect "the caller learns no cause" "^$(grant unknown "$new")\$" "$refusal"
expect "the administrator learns the cause" 'has a new key' "$(hellojohn explain rotation-pasted)"
exit "$failed"
