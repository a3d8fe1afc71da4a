//! Builds the node from its parts, and runs the process: listeners, TLS, logs, shutdown.

pub mod assemble;
mod certificates;
pub mod check;
pub mod error;
mod file_limit;
mod forwarding;
mod grpc_tls;
mod json_log;
mod languages;
pub mod lifecycle;
pub mod listeners;
mod node_list;
pub mod private_postgres;
mod process_metrics;
mod public_url;
mod raft;
mod released_log_targets;
pub mod run;
pub mod schema;
pub mod services;
pub mod surface;
pub mod telemetry;
pub mod tls;
mod traces;

pub use assemble::{Assembled, ProcessHandles, assemble};
pub use error::BootError;
pub use node_list::ConfigReader;
pub use run::{run, run_for_development, run_until};
pub use services::{ServiceInputs, Services};
pub use surface::{console_service, surface};
