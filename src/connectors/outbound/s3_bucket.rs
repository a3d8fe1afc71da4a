//! A bucket of an S3-compatible server. The operator chooses it, so it may be in the node's own network.

use std::time::Duration;

use hellojohn_config::PicturesConfig;
use reqwest::header::CONTENT_TYPE;
use reqwest::redirect::Policy;
use reqwest::{Client, RequestBuilder};
use rusty_s3::{Bucket, Credentials, S3Action as _, UrlStyle};

use super::call::{OutboundCall, WHOLE};

/// Covers the difference between the clocks that S3 tolerates.
const SIGNATURE_LIFE: Duration = Duration::from_secs(15 * 60);

/// Why the bucket cannot be used. Contains no signed URL.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the bucket of pictures: {0}; check PICTURES_S3_ENDPOINT, the bucket, its region and the access key")]
pub struct S3Error(String);

/// Puts, gets and deletes small objects.
#[derive(Debug)]
pub struct S3Bucket {
    client: Client,
    bucket: Bucket,
    credentials: Credentials,
}

impl S3Bucket {
    /// The configured bucket, if there is one. Makes no call.
    pub fn new(config: &PicturesConfig) -> Result<Option<Self>, S3Error> {
        let (Some(endpoint), Some(name), Some(key), Some(secret)) =
            (&config.s3_endpoint, &config.s3_bucket, &config.s3_access_key_id, &config.s3_secret_access_key)
        else {
            return Ok(None);
        };
        let style = if config.s3_path_style { UrlStyle::Path } else { UrlStyle::VirtualHost };
        let bucket = Bucket::new(endpoint.url().clone(), style, name.clone(), config.s3_region.clone());
        // Fails only if the process has a provider already.
        drop(rustls::crypto::ring::default_provider().install_default());
        let mut client = Client::builder().redirect(Policy::none()).no_proxy().timeout(WHOLE);
        if !endpoint.is_https() {
            client = client.tls_certs_only([]);
        }
        Ok(Some(Self {
            client: client.build().map_err(|_| S3Error("this machine has no CA certificates".to_owned()))?,
            bucket: bucket.map_err(|error| S3Error(error.to_string()))?,
            credentials: Credentials::new(key.expose(), secret.expose()),
        }))
    }

    pub async fn put(&self, key: &str, media_type: &str, content: Vec<u8>) -> Result<(), S3Error> {
        let url = self.bucket.put_object(Some(&self.credentials), key).sign(SIGNATURE_LIFE);
        let answer = send(self.client.put(url).header(CONTENT_TYPE, media_type).body(content)).await?;
        answer.map(drop).ok_or_else(|| S3Error("it did not store the object".to_owned()))
    }

    pub async fn get(&self, key: &str) -> Result<Option<Vec<u8>>, S3Error> {
        let url = self.bucket.get_object(Some(&self.credentials), key).sign(SIGNATURE_LIFE);
        send(self.client.get(url)).await
    }

    /// Succeeds also if there is no such object.
    pub async fn delete(&self, key: &str) -> Result<(), S3Error> {
        let url = self.bucket.delete_object(Some(&self.credentials), key).sign(SIGNATURE_LIFE);
        send(self.client.delete(url)).await.map(drop)
    }
}

/// The body of the answer; `None` if the object does not exist.
async fn send(request: RequestBuilder) -> Result<Option<Vec<u8>>, S3Error> {
    let response = OutboundCall(request).send().await.map_err(|error| S3Error(error.to_string()))?;
    if (200..300).contains(&response.status) {
        return Ok(Some(response.body));
    }
    // Only the code, because the rest of a refusal can repeat the signature.
    let text = String::from_utf8_lossy(&response.body);
    let code = text.split("<Code>").nth(1).unwrap_or_default();
    let code: String = code.chars().take_while(char::is_ascii_alphanumeric).take(64).collect();
    if code == "NoSuchKey" {
        Ok(None)
    } else {
        Err(S3Error(format!("it answers {} {code}", response.status)))
    }
}
