# shellcheck shell=bash
# A real Keycloak, for the benchmark and the tests beside it. Needs lib.sh.

KEYCLOAK_VERSION=26.7.3
KEYCLOAK_SHA256=77657f30b7e90d70f727712ce1c967f430fd6a5e9f458d32d8c6df0635345f47

# Exports JAVA_HOME: the newest JDK of the machine, because Keycloak is faster on a newer one.
need_java() {
  local release
  need_command javac default-jdk-headless "Keycloak and the Java applications need a JDK"
  need_command mvn maven "it fetches Keycloak and builds the Java applications"
  release=$(grep -H '^JAVA_VERSION=' /usr/lib/jvm/*/release 2>/dev/null | sort -t '"' -k 2,2V | tail -n 1) || true
  if [[ -z ${JAVA_HOME:-} && -n $release ]]; then export JAVA_HOME=${release%%/release:*}; fi
}

# Sets KEYCLOAK_HOME to an optimised build for PostgreSQL. It is made once, in the user's cache.
need_keycloak() {
  local cache=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/hellojohn new
  KEYCLOAK_HOME=$cache/keycloak-$KEYCLOAK_VERSION
  need_java
  [[ ! -d $KEYCLOAK_HOME ]] || return 0
  say "installing Keycloak $KEYCLOAK_VERSION in $KEYCLOAK_HOME"
  mkdir -p "$cache"
  new=$(mktemp -d "$KEYCLOAK_HOME.XXXXXX")
  if ! build_keycloak "$new" >&2; then
    rm -rf "$new"
    die "Keycloak could not be installed; the reason is above"
  fi
  # Another run may have installed it meanwhile.
  mv -T "$new" "$KEYCLOAK_HOME" 2>/dev/null || rm -rf "$new"
}

# build_keycloak DIRECTORY
build_keycloak() (
  local archive=keycloak-quarkus-dist-$KEYCLOAK_VERSION.tar.gz
  cd "$1" &&
    timeout 900 mvn --batch-mode --quiet org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy -DoutputDirectory=. \
      "-Dartifact=org.keycloak:keycloak-quarkus-dist:$KEYCLOAK_VERSION:tar.gz" &&
    sha256sum --check --quiet <<<"$KEYCLOAK_SHA256  $archive" &&
    tar --extract --strip-components 1 --file "$archive" &&
    rm "$archive" &&
    timeout 900 bin/kc.sh build --db postgres --health-enabled true
)
