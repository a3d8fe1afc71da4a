# For /etc/patroni: a standby reads its missing WAL from the archive. In archive.yml, cluster.yml would override this.
postgresql:
  recovery_conf:
    restore_command: pgbackrest --stanza=hellojohn archive-get %f "%p" || bash /etc/patroni/reinit-without-wal %f
