//! Starts nodes and clusters as processes, and asks them over HTTP. Used by the tests and by the fault drills.
//!
//! Everything returns errors as text: a test unwraps them, a drill reports them.

pub mod bad_disk;
pub mod client;
pub mod cluster;
pub mod grpc;
pub mod process;
pub mod saml_provider;
pub mod totp;

use std::time::Duration;

use tokio::time::{Instant, sleep};

/// Pause between two looks at a condition.
const TICK: Duration = Duration::from_millis(20);

/// Looks again and again until `found` returns something.
pub async fn until<T, F>(what: &str, within: Duration, mut found: F) -> Result<T, String>
where
    F: AsyncFnMut() -> Option<T>,
{
    let deadline = Instant::now() + within;
    loop {
        if let Some(found) = found().await {
            return Ok(found);
        }
        if Instant::now() >= deadline {
            return Err(format!("not within {} s: {what}", within.as_secs()));
        }
        sleep(TICK).await;
    }
}
