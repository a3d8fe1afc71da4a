//! Faults of nodes, networks and disks. Some tests need strace or loop mounts.

mod cluster;
mod exchanged_disks;
mod expired_certificates;
mod ext4_images;
mod failed_write;
mod log_writer;
mod node_snapshots;
mod power_cut;
mod slow_links;
mod stopped_learners;
mod syscalls;
