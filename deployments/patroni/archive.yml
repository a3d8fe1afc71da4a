# For /etc/patroni: PostgreSQL archives its WAL with pgBackRest. See docs/operate/point-in-time-recovery.md.
postgresql:
  parameters:
    archive_mode: "on"
    # WAL is dropped when more than 4096 MiB wait. That is less than max_slot_wal_keep_size, so it needs no further space.
    archive_command: bash /etc/patroni/archive-with-pgbackrest %p 4096
    archive_timeout: 60s
