//! A gRPC caller for plain HTTP/2. Each call has a new connection.

use std::time::Duration;

use prost::Message;
use reqwest::Client;

/// The method that checks a token.
pub const VERIFY_TOKEN: &str = "auth.IdentityService/VerifyToken";

/// Whether the token is active at the node with this URL, such as `http://127.0.0.1:50051`.
///
/// # Panics
/// When the call fails, so that a failure never counts as a revocation.
pub async fn verify_token(base_url: &str, authorization: &str, token: &str) -> bool {
    // prost takes a plain value for a message with the field 1: here `token` and `active`.
    let active: Result<bool, String> =
        call(base_url, VERIFY_TOKEN, &[("authorization", authorization)], &token.to_owned()).await;
    assert!(active.is_ok(), "VerifyToken failed: {active:?}");
    active == Ok(true)
}

/// Makes a unary call. A refusal is the error `grpc-status N`.
pub async fn call<Q: Message, A: Message + Default>(
    base_url: &str,
    method: &str,
    metadata: &[(&str, &str)],
    message: &Q,
) -> Result<A, String> {
    let failed = |error: reqwest::Error| format!("{error:?}");
    // Loading the system's CAs would take longer than the call.
    let client =
        Client::builder().no_proxy().tls_certs_only([]).http2_prior_knowledge().build().map_err(failed)?;
    let mut frame = vec![0_u8];
    frame.extend(u32::try_from(message.encoded_len()).unwrap_or(u32::MAX).to_be_bytes());
    frame.extend(message.encode_to_vec());
    let mut request = client.post(format!("{base_url}/{method}")).header("content-type", "application/grpc");
    for (name, value) in metadata {
        request = request.header(*name, *value);
    }
    let response = request.timeout(Duration::from_secs(60)).body(frame).send().await.map_err(failed)?;
    if let Some(status) = response.headers().get("grpc-status") {
        return Err(format!("grpc-status {}", status.to_str().unwrap_or_default()));
    }
    let body = response.bytes().await.map_err(failed)?;
    A::decode(body.get(5..).ok_or("the response has no message")?).map_err(|error| error.to_string())
}
