# 3 or 5. Change it and run `helm upgrade`: the leader adds or removes the members, and no other pod restarts.
nodes: 3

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
# SMTP_PASSWORD and REDIS_ADDR. Required unless `trial` is on. After a change: kubectl rollout restart.
existingSecret: ""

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
  postgresImage: docker.io/library/postgres:17
  postgresSize: 2Gi

# Settings without secrets, by the names of docs/settings.md, such as {SMTP_HOST: mail.example.com}.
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
  tlsSecret: ""

service:
  type: ClusterIP
  port: 80
  annotations: {}

grpc:
  # Opens port 50051 inside the cluster, at a Service whose name ends in -grpc.
  enabled: false
  # A Secret with tls.crt and tls.key. Without it the port speaks plain HTTP/2.
  tlsSecret: ""
  # Callers need a certificate from the CA in that Secret's ca.crt. Do not use the CA of nodeCertificate.
  mutualTls: false

# /readyz takes a node without PostgreSQL out of the Service, so in an outage of PostgreSQL nobody gets keys either.
# /.well-known/jwks.json keeps it in: keys and discovery go on, and logins at that node are 503.
readinessPath: /readyz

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
