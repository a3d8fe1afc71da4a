//! Tests of clusters that take long, or need strace, MinIO or a second build.

mod backups;
mod crash_points;
mod database_outage;
mod dead_database;
mod killed_commands;
mod master_keys;
mod mixed_releases;
mod snapshot_transfer;
mod stalled_disks;
mod syncs;
