//! Reads the public status of a server of the installation itself, such as Patroni. The operator has set its URL, so it may be
//! in a private network. The request carries no credential.

use std::error::Error as _;
use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_crypto::x509::expiry_of;
use reqwest::redirect::Policy;
use reqwest::tls::TlsInfo;
use reqwest::{Certificate, Client};
use serde::de::DeserializeOwned;

/// Most bytes of a response that are read.
const MAX_BODY: usize = 64 * 1024;

/// A response with any status.
#[derive(Debug)]
pub struct StatusPage<T> {
    /// `None` if it is no JSON of that shape.
    pub body: Option<T>,
    pub certificate_ends: Option<Timestamp>,
}

/// Without `ca_pem`, any certificate is accepted, so that an expired one can be reported too.
///
/// # Errors
/// Why there is no response.
pub async fn read_status_page<T: DeserializeOwned>(
    url: &str,
    ca_pem: Option<&str>,
    limit: Duration,
) -> Result<StatusPage<T>, String> {
    let read = async {
        let client = Client::builder().no_proxy().redirect(Policy::none()).timeout(limit).tls_info(true);
        let client = match ca_pem {
            Some(pem) => client.tls_certs_only(Certificate::from_pem_bundle(pem.as_bytes())?),
            None => client.tls_danger_accept_invalid_certs(true),
        };
        let mut response = client.build()?.get(url).send().await?;
        let certificate = response.extensions().get::<TlsInfo>().and_then(TlsInfo::peer_certificate);
        let (certificate_ends, mut body) = (certificate.and_then(expiry_of), Vec::new());
        while body.len() < MAX_BODY
            && let Some(chunk) = response.chunk().await?
        {
            body.extend_from_slice(&chunk);
        }
        Ok(StatusPage { body: serde_json::from_slice(&body).ok(), certificate_ends })
    };
    read.await.map_err(|error: reqwest::Error| {
        if error.is_timeout() {
            return format!("no response within {} s", limit.as_secs());
        }
        let cause = std::iter::successors(error.source(), |cause| (*cause).source()).last();
        cause.map_or_else(|| error.to_string(), ToString::to_string)
    })
}
