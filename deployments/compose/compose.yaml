# Three nodes, PostgreSQL, Redis and HAProxy on one machine, at http://localhost:8080. Load the image, and then:
#
#   ./setup                                     # makes .env and certs/
#   docker compose up -d --wait
#   docker compose exec node1 hellojohn seed --secure    # shows the administrator's password once
#
# The console is at http://localhost:9080.
# Put further settings of the nodes into .env, and any of the values below that have a default.
name: hellojohn

x-environment: &environment
  CLUSTER_MODE: embedded
  CLUSTER_NODES: node1=node1:8200,node2=node2:8200,node3=node3:8200
  LEADER_REDIRECTS: node1=http://node1:8080,node2=http://node2:8080,node3=http://node3:8080
  CLUSTER_WRITE_MODE: forward
  RAFT_TLS_ENABLE: "1"
  RAFT_TLS_CERT_FILE: /certs/node.pem
  RAFT_TLS_KEY_FILE: /certs/node-key.pem
  RAFT_TLS_CA_FILE: /certs/ca.pem
  SERVER_PUBLIC_URL: ${SERVER_PUBLIC_URL:-http://localhost:${HELLOJOHN_PORT:-8080}}
  UI_SERVER_ADDR: ":9080"
  CONSOLE_PUBLIC_URL: ${CONSOLE_PUBLIC_URL:-http://localhost:${HELLOJOHN_CONSOLE_PORT:-9080}}
  TRUSTED_PROXIES: ${HELLOJOHN_NETWORK:-172.29.80}.10/32
  STORAGE_DSN: postgres://hellojohn:${POSTGRES_PASSWORD:?run ./setup first}@postgres:5432/hellojohn
  FLAGS_MIGRATE: "1"
  CACHE_KIND: redis
  REDIS_ADDR: redis://:${REDIS_PASSWORD:?run ./setup first}@redis:6379/0

x-confined: &confined
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-node: &node
  <<: *confined
  image: ${HELLOJOHN_IMAGE:-localhost/hellojohn:0.5.0}
  env_file: .env
  # Longer than HTTP_SHUTDOWN_DELAY and HTTP_SHUTDOWN_GRACE together.
  stop_grace_period: 60s
  # Ready and not only alive, so that `up --wait` ends when people can log in. Compose restarts nothing for it.
  healthcheck:
    test: [CMD, hellojohn, healthcheck, --ready]
    interval: 5s
    start_period: 60s
  # Each request is a line, and Docker keeps all lines by default.
  logging: { driver: json-file, options: { max-size: 200m } }
  depends_on:
    postgres: { condition: service_healthy }
    redis: { condition: service_started }

services:
  node1:
    <<: *node
    environment: { <<: *environment, NODE_ID: node1 }
    volumes: ["node1:/data", "./certs/node1:/certs:ro,z"]
    networks: { default: { ipv4_address: "${HELLOJOHN_NETWORK:-172.29.80}.11" } }

  node2:
    <<: *node
    environment: { <<: *environment, NODE_ID: node2 }
    volumes: ["node2:/data", "./certs/node2:/certs:ro,z"]
    networks: { default: { ipv4_address: "${HELLOJOHN_NETWORK:-172.29.80}.12" } }

  node3:
    <<: *node
    environment: { <<: *environment, NODE_ID: node3 }
    volumes: ["node3:/data", "./certs/node3:/certs:ro,z"]
    networks: { default: { ipv4_address: "${HELLOJOHN_NETWORK:-172.29.80}.13" } }

  haproxy:
    <<: *confined
    image: ${HAPROXY_IMAGE:-docker.io/library/haproxy:3.0}
    environment:
      NETWORK: ${HELLOJOHN_NETWORK:-172.29.80}
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro,z"]
    # It speaks plain HTTP, so only this machine reaches it.
    ports: ["127.0.0.1:${HELLOJOHN_PORT:-8080}:8080", "127.0.0.1:${HELLOJOHN_CONSOLE_PORT:-9080}:9080"]
    networks: { default: { ipv4_address: "${HELLOJOHN_NETWORK:-172.29.80}.10" } }

  postgres:
    image: ${POSTGRES_IMAGE:-docker.io/library/postgres:17}
    restart: unless-stopped
    # Less WAL: see docs/install/sizing.md. Before PostgreSQL 15, set POSTGRES_WAL_COMPRESSION=on.
    command: ["-c", "checkpoint_timeout=15min", "-c", "max_wal_size=4GB", "-c", "wal_compression=${POSTGRES_WAL_COMPRESSION:-lz4}"]
    environment:
      POSTGRES_USER: hellojohn
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?run ./setup first}
    volumes: ["postgres:/var/lib/postgresql/data"]
    healthcheck:
      # Over TCP: while the image makes the database, a temporary server answers on the socket.
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, hellojohn]
      interval: 2s
      start_period: 60s
    networks: { default: { ipv4_address: "${HELLOJOHN_NETWORK:-172.29.80}.20" } }

  redis:
    <<: *confined
    image: ${REDIS_IMAGE:-docker.io/library/redis:7.2}
    user: redis
    environment:
      REDIS_PASSWORD: ${REDIS_PASSWORD:?run ./setup first}
    # Counters need no disk. The password comes on standard input, because others can see a command line.
    command:
      - sh
      - -c
      - |
        exec redis-server - <<END
        save ""
        requirepass $$REDIS_PASSWORD
        END
    networks: { default: { ipv4_address: "${HELLOJOHN_NETWORK:-172.29.80}.21" } }

# Fixed addresses: the nodes trust X-Forwarded-For from HAProxy alone, and HAProxy finds a restarted node at once.
networks:
  default:
    ipam:
      config:
        - subnet: ${HELLOJOHN_NETWORK:-172.29.80}.0/24

volumes:
  node1:
  node2:
  node3:
  postgres:
