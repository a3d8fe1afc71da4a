//! The resource servers that a token is for (RFC 8707). Checked at every grant.

use hellojohn_control::documents::Client;

use crate::{Code, Error, Result};

/// The granted resources that the client may still ask for. `None` if all of them were removed: a token for the
/// client itself was not granted.
pub(crate) fn still_allowed(client: &Client, granted: &[String]) -> Option<Vec<String>> {
    let left: Vec<String> =
        granted.iter().filter(|resource| client.resources.contains(resource)).cloned().collect();
    (granted.is_empty() || !left.is_empty()).then_some(left)
}

/// The requested part of the granted resources; all of them if the request names none (RFC 8707 §2.2).
///
/// # Errors
/// `invalid_target` if a resource was not granted.
pub(crate) fn select_requested(left: Vec<String>, wanted: &[String]) -> Result<Vec<String>> {
    if wanted.is_empty() {
        return Ok(left);
    }
    if wanted.iter().all(|wanted| left.contains(wanted)) {
        return Ok(wanted.to_vec());
    }
    Err(Error::new(Code::InvalidTarget).detail("a resource was not granted: ask for it at a new login"))
}
