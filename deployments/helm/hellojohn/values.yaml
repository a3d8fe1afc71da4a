# The voters: 3 or 5. Change it and run `helm upgrade`: the leader adds or removes the members, and no other pod restarts.
nodes: 3
# All pods, at most 16; 0 means as many as `nodes`. The pods after the voters are permanent learners, which serve users
# and have no vote. With 9, three pods vote and six only serve.
replicas: 0

# The address under which people and applications reach the cluster, and the issuer of its tokens. Required.
publicUrl: ""

image:
  # Where you pushed the image of scripts/package.
  repository: localhost/hellojohn
  # The chart's appVersion unless set.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# A Secret whose keys are settings: SIGNING_MASTER_KEY, SECRETBOX_MASTER_KEY, STORAGE_DSN, and others such as
# SMTP_PASSWORD and REDIS_ADDR. Required without `secretFiles` or `trial`. After a change: kubectl rollout restart.
existingSecret: ""

# Secret settings as files, which keeps them out of the environment.
secretFiles:
  # A volume with a file for each setting, such as {secret: {secretName: hellojohn}} or {csi: …}.
  volume: {}
  # The names of those files, such as [SIGNING_MASTER_KEY, SECRETBOX_MASTER_KEY, STORAGE_DSN].
  settings: []

# `helm install` creates the tenant `local` with this administrator.
firstAdministrator:
  email: ""
  # A Secret with the key `password`.
  passwordSecret: ""
  # Gives that tenant closed registration, passkeys and required MFA, as `hellojohn seed --secure` does.
  secure: false

# Each installation and upgrade creates the missing tenants, clients and users of a seed file.
# It also restores a listed role or membership that was removed.
seed:
  # A volume with the file seed.yaml, such as {configMap: {name: tenants}} or {secret: {secretName: tenants}}.
  volume: {}

# Each installation and upgrade runs `hellojohn apply` with these files.
apply:
  # The texts by path, such as {acme/tenant.yaml: "name: Acme"}. The chart puts them into a ConfigMap.
  files: {}
  # Or a volume, such as {configMap: {name: tenants, items: [{key: acme, path: acme/tenant.yaml}]}}.
  volume: {}
  # Deletes what these tenants have and their files lack.
  prune: false
  # Prefixes of the IDs of clients that `prune` spares, such as [customer-].
  keepClients: []
  # For the list of changes, such as the commit. The release's revision unless set.
  message: ""

# The certificate with which the nodes talk to each other. Set one of the two, unless `trial` is on. Anybody with a
# certificate of that CA for that name can join the cluster, so give hellojohn a CA of its own. A renewed certificate
# needs no restart.
nodeCertificate:
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes them.
  existingSecret: ""
  # Or a CA issuer of cert-manager, such as {name: hellojohn-ca, kind: Issuer}. The chart then asks for the certificate.
  issuerRef: {}
  # The DNS name in the certificate. Nodes with different ones refuse each other, so do not change it later.
  serverName: hellojohn-node

# For trying it out: the chart makes master keys, a certificate and one PostgreSQL without backups. It needs
# `helm install`; tools that use `helm template` would make other keys each time.
trial:
  enabled: false
  # For backups, choose the major version of the tools in the backup image.
  postgresImage: docker.io/library/postgres:17
  postgresSize: 2Gi

# Three PostgreSQL servers on three hosts, with synchronous replication and automatic failover. It needs the operator
# CloudNativePG 1.28 or newer. The chart then sets STORAGE_DSN, so leave that out of your Secret.
cloudNativePG:
  enabled: false
  # One of CloudNativePG's images of PostgreSQL. Required. Choose the major version of the tools in the backup image.
  image: ""
  # Each server's volume. Its class is persistence.storageClass. The WAL for an absent standby can take two fifths of it.
  size: 20Gi
  # The network policy admits the operator from this namespace.
  operatorNamespace: cnpg-system
  # Merged into the spec of the Cluster, such as {affinity: {topologyKey: topology.kubernetes.io/zone}}.
  spec: {}

# Settings without secrets, by the names of docs/reference/settings.md, such as {SMTP_HOST: mail.example.com}.
# For an egress proxy: {SERVER_OUTBOUND_PROXY: "http://proxy.example.com:3128", SERVER_OUTBOUND_NO_PROXY: "svc,cluster.local"}.
# SERVER_OUTBOUND_PROXY_PASSWORD goes into the Secret. SMTP, LDAP, PostgreSQL, Redis and Raft do not use the proxy.
# JWT_REFRESH_OVERLAP is 2m unless it is set here.
settings: {}

# The networks of the ingress controller's pods. Without them all people share one address, and one rate limit.
trustedProxies: []

ingress:
  # Host and TLS follow from publicUrl.
  enabled: false
  className: ""
  annotations:
    # Pictures have up to 10 MB. The two controllers that are built on nginx allow 1 MB by default.
    nginx.ingress.kubernetes.io/proxy-body-size: 11m
    nginx.org/client-max-body-size: 11m
    # A node must learn that a client has hung up. HAProxy's controller passes that on only if it is told to.
    haproxy.org/abortonclose: "true"
  tlsSecret: ""

service:
  type: ClusterIP
  port: 80
  annotations: {}

console:
  # Opens port 9080 inside the cluster, at a Service whose name ends in -console.
  enabled: false
  # The URL at which administrators reach it. The default suits `kubectl port-forward`.
  publicUrl: http://localhost:9080
  ingress:
    enabled: false
    # Choose a controller that only your own network reaches.
    className: ""
    annotations:
      nginx.ingress.kubernetes.io/proxy-body-size: 11m
      nginx.org/client-max-body-size: 11m
    tlsSecret: ""

grpc:
  # Opens port 50051 inside the cluster, at a Service whose name ends in -grpc.
  enabled: false
  # A Secret with tls.crt and tls.key. Without it the port speaks plain HTTP/2.
  tlsSecret: ""
  # Callers need a certificate from the CA in that Secret's ca.crt. Do not use the CA of nodeCertificate.
  mutualTls: false

# Retention and buckets are `settings`, whose names begin with BACKUP_.
backup:
  # When the CronJob runs, such as "17 3 * * *". Without it there are no backups.
  schedule: ""
  # A PersistentVolumeClaim for the archives, unless settings.BACKUP_LOCATION names a bucket.
  existingClaim: ""
  # The image with PostgreSQL's tools: image.repository with the suffix -backup unless set. Its tag is image.tag.
  repository: ""

restore:
  # Nodes with empty volumes restore a backup, unless another node runs.
  enabled: false
  # An archive, as s3://BUCKET/KEY or /var/backups/hellojohn/FILE. The newest one unless set.
  source: ""
  # Options of `hellojohn restore`, such as [--missing-only].
  extraArgs: []

# A ServiceMonitor and a PrometheusRule. They need the Prometheus Operator.
monitoring:
  enabled: false
  # The labels by which your Prometheus selects both, such as {release: kube-prometheus-stack}.
  labels: {}
  # Names of alerts to leave out.
  disabledAlerts: []
  # The URL of your copy of the manual's page "Monitoring and alerts". Each alert links to its section there.
  runbookUrl: ""

# Only the nodes reach the Raft port. Each list has peers of a NetworkPolicy, such as {namespaceSelector: …}.
networkPolicy:
  enabled: false
  # HTTP and gRPC are open to all while this is empty.
  apiFrom: []
  # These two ports are closed while their list is empty.
  consoleFrom: []
  metricsFrom: []

serviceAccount:
  create: false
  # With `create`, the name of the StatefulSet unless set. Without it, an existing account.
  name: ""
  annotations: {}
  # hellojohn needs no token. A sidecar may.
  mountToken: false

# /readyz?for=lb takes a node without PostgreSQL out of the Service only if another node can serve, so requests can wait
# for a new primary. /readyz always takes such a node out, and /.well-known/jwks.json never does.
readinessPath: /readyz?for=lb

# Kubernetes refuses a change of these after the installation.
persistence:
  size: 2Gi
  # The cluster's default class unless set.
  storageClass: ""

resources:
  requests: {cpu: 100m, memory: 256Mi}

# Without `affinity` the pods prefer different hosts.
affinity: {}
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
# The pods of the backup, seed and apply Jobs get these in place of podAnnotations.
jobPodAnnotations: {}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# For a setting from another Secret, such as the DSN of a PostgreSQL operator, and for files such as a database's CA.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# They run in the pods of the nodes and of the Jobs, and before a restore.
initContainers: []
# Further containers in the pods of the nodes.
sidecars: []
# Further objects of the release, such as a SecretProviderClass.
extraObjects: []
