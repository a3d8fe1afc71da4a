//! What a running node provides to every subject: the clock, randomness, caches and limits. It uses no subject.

pub mod build_info;
pub mod clock;
pub mod fixed_window;
pub mod mutex;
pub mod opaque_arc;
pub mod rng;
pub mod shared_cache;
pub mod shared_limit;
