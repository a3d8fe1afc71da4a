# For /etc/patroni: a standby reads the WAL that the primary has removed from the archive. In archive.yml, cluster.yml would override this.
postgresql:
  recovery_conf:
    restore_command: bash /etc/patroni/reinit-without-wal %f "%p"
