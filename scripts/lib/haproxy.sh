# shellcheck shell=bash
# The load balancer of scripts/up --ha, at the port before those of the nodes; sourced after lib.sh.

haproxy_url() { node_url 0; }

# Without a limit, HAProxy's memory grows with the limit of open files.
HAPROXY_CONNECTIONS=2000

# The shipped file on loopback. gRPC stays at the nodes, because its port is a setting.
# It has no TLS, unless HAPROXY_CERTIFICATE names a PEM file with a key for the public port.
# Each request takes two connections, and the health checks need some too. So further clients wait in the kernel's backlog.
haproxy_config() {
  local n moves=() tls=${HAPROXY_CERTIFICATE:+ ssl crt \"$HAPROXY_CERTIFICATE\"}
  for n in "${HJ_NODES[@]}"; do
    moves+=(-e "s/192\.0\.2\.$n:8080/127.0.0.1:$((HJ_HTTP_BASE + n))/" -e "s/192\.0\.2\.$n:9080/127.0.0.1:$(console_port "$n")/")
  done
  sed "${moves[@]}" -e "s|bind :443 .*|bind 127.0.0.1:$HJ_HTTP_BASE$tls|" -e "s/bind :9443 .*/bind 127.0.0.1:$(console_port 0)/" \
    -e "/^frontend public/a\\  maxconn $((HAPROXY_CONNECTIONS / 2 - 50))" \
    -e "s/abns@hellojohn-requests/&-$HJ_HTTP_BASE/" -e '/^ *#\|stats socket\|X-Forwarded-Proto\|use_backend grpc/d' \
    -e '/^  \(user\|group\) /d' -e '/^backend grpc/,/^$/d' "$HJ_ROOT/deployments/haproxy/haproxy.cfg"
}

# False unless it runs: a process id can be another's by now.
haproxy_pid() {
  local pid
  pid=$(cat "$HJ_HOME/run/haproxy.pid" 2>/dev/null) && grep -qsF "$HJ_HOME/haproxy.cfg" "/proc/$pid/cmdline" && echo "$pid"
}

haproxy_stop() {
  local pid
  pid=$(haproxy_pid) || return 0
  kill -TERM "$pid"
  wait_for 10 all_gone "$pid" || kill -KILL "$pid"
}

# Starts it, unless it runs with the present configuration. HAPROXY_CONFIG_COMMAND prints another one.
haproxy_start() {
  local config=$HJ_HOME/haproxy.cfg print_config=${HAPROXY_CONFIG_COMMAND:-haproxy_config}
  if haproxy_pid >/dev/null && [[ $("$print_config") == "$(cat "$config")" ]]; then return 0; fi
  haproxy_stop
  say "starting HAProxy"
  "$print_config" >"$config"
  # -dR refuses a port that another HAProxy has.
  PATH=$PATH:/usr/sbin haproxy -D -dR -n "$HAPROXY_CONNECTIONS" -f "$config" -p "$HJ_HOME/run/haproxy.pid" </dev/null >&2 9>&- ||
    die "HAProxy did not start; its reason is above, and HJ_HTTP_BASE moves its ports"
}

haproxy_wait_ready() {
  wait_for 20 curl -fs -m 3 -o /dev/null "$(haproxy_url)/livez" || die "HAProxy reaches no node after 20 s"
}
