# shellcheck shell=bash
# start-proxy.sh PROXY PORT: runs a proxy around the printed lines, which are in the files PROXY.0 and PROXY.1 of the home directory.
set -eu
cd
case $1 in
  traefik)
    cp traefik.0 routes.yaml
    exec traefik --global.checkNewVersion=false --entryPoints.web.address="127.0.0.1:$2" --providers.file.filename="$HOME/routes.yaml"
    ;;
  caddy)
    printf '{\n\tadmin off\n\tdefault_bind 127.0.0.1\n}\nimport caddy.0\n' >Caddyfile
    exec caddy run --config Caddyfile
    ;;
  nginx)
    cat >nginx.conf <<END
daemon off;
master_process off;
pid nginx.pid;
error_log stderr;
events {}
http {
  access_log off;
  $(printf '%s_temp_path temp; ' client_body proxy fastcgi scgi uwsgi)
  include nginx.0;
  server {
    listen 127.0.0.1:$2;
    include nginx.1;
  }
}
END
    exec /usr/sbin/nginx -e stderr -p "$HOME" -c "$HOME/nginx.conf"
    ;;
esac
