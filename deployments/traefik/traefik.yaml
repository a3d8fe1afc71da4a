# traefik 3 in front of three nodes: its own settings, for /etc/traefik/traefik.yaml. The routes are in hellojohn.yaml.

global:
  checkNewVersion: false
  sendAnonymousUsage: false

entryPoints:
  websecure:
    address: ":443"
  console:
    address: ":9443"

providers:
  file:
    filename: /etc/traefik/hellojohn.yaml
