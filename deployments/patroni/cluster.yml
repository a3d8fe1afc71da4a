# Patroni 4: the settings that all three machines share. ./setup adds machine.yml with addresses and passwords.
# Patroni merges the *.yml files of /etc/patroni in alphabetical order. The steps are in docs/install/by-hand.md.
scope: hellojohn

bootstrap:
  initdb: [{ encoding: UTF8 }, { locale: C.UTF-8 }, data-checksums]
  # Patroni appends the connection string.
  post_bootstrap: psql -X -q -v ON_ERROR_STOP=1 -f /etc/patroni/database.sql -d
  # Read only at the first start. Later, change these with `patronictl edit-config`.
  dcs:
    # A lost primary keeps its place for ttl seconds. Patroni accepts no smaller ttl or loop_wait.
    ttl: 20
    loop_wait: 1
    # The most that ttl allows. Each etcd member gets a third of it, which outlasts an election in etcd.
    retry_timeout: 9
    # A crashed primary is replaced if its recovery takes longer. The default is five minutes.
    primary_start_timeout: 10
    # Without etcd, the primary keeps its place while it reaches both standbys.
    failsafe_mode: true
    # A commit waits for any one standby. Without a standby it keeps waiting, so no write exists on one disk only.
    synchronous_mode: quorum
    synchronous_node_count: 1
    synchronous_mode_strict: true
    # The quorum protects the commits. With the default, 1 MiB, no standby may replace a primary that is lost in an import.
    maximum_lag_on_failover: 8589934592
    # The servers keep the WAL for an absent standby so long, up to max_slot_wal_keep_size. The default is 30 minutes.
    member_slots_ttl: 7d
    postgresql:
      use_pg_rewind: true
      # A former primary has no acknowledged write that the new one lacks, so it can be copied anew.
      remove_data_directory_on_rewind_failure: true
      parameters:
        # After a restart of the primary, commits wait until a standby connects again. The default is 5 s.
        wal_retrieve_retry_interval: 500ms
        max_connections: 200
        # An absent standby must not fill the primary's disk.
        max_slot_wal_keep_size: 8GB
        # Images of pages are most of the WAL, and each checkpoint causes new ones. See docs/install/sizing.md.
        checkpoint_timeout: 15min
        max_wal_size: 4GB
        wal_compression: lz4

postgresql:
  data_dir: /var/lib/patroni/data
  pgpass: /var/lib/patroni/pgpass
  use_unix_socket: true
  basebackup: [{ checkpoint: fast }]
  recovery_conf:
    restore_command: bash /etc/patroni/reinit-without-wal %f
  parameters:
    unix_socket_directories: /run/postgresql
    ssl: "on"
    ssl_ca_file: /etc/patroni/ca.pem
    ssl_cert_file: /etc/patroni/cert.pem
    ssl_key_file: /etc/patroni/key.pem
  pg_hba:
    - local all postgres peer
    # `scratch` is the optional role that tries backups out.
    - hostssl all hellojohn,scratch all scram-sha-256
    - hostssl all postgres all scram-sha-256 clientcert=verify-ca
    - hostssl replication replicator all scram-sha-256 clientcert=verify-ca
  authentication:
    superuser: &superuser
      username: postgres
      sslmode: verify-ca
      sslrootcert: /etc/patroni/ca.pem
      sslcert: /etc/patroni/cert.pem
      sslkey: /etc/patroni/key.pem
    replication: { <<: *superuser, username: replicator }

etcd3:
  protocol: https
  cacert: /etc/patroni/ca.pem
  cert: /etc/patroni/cert.pem
  key: /etc/patroni/key.pem

restapi:
  cafile: /etc/patroni/ca.pem
  certfile: /etc/patroni/cert.pem
  keyfile: /etc/patroni/key.pem
  # Changes need a client certificate. Health checks and metrics do not.
  verify_client: optional

ctl:
  cacert: /etc/patroni/ca.pem
  certfile: /etc/patroni/cert.pem
  keyfile: /etc/patroni/key.pem

# If Patroni can open /dev/watchdog, a primary whose Patroni hangs is reset before another server takes its place.
watchdog:
  mode: automatic

log:
  deduplicate_heartbeat_logs: true
