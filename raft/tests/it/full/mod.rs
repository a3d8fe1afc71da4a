//! Tests for `scripts/test --all`: they take long, or need strace or loop mounts.

mod ext4_images;
mod failed_write;
mod log_writer;
mod node_snapshots;
mod power_cut;
mod syscalls;
