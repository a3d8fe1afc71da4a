# For /etc/patroni: PostgreSQL archives its WAL with pgBackRest. See docs/operate/point-in-time-recovery.md.
postgresql:
  parameters:
    archive_mode: "on"
    archive_command: pgbackrest --stanza=hellojohn archive-push %p
    archive_timeout: 60s
