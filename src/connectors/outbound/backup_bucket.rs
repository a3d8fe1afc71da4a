//! Large objects in an S3-compatible bucket. They travel in parts, and a part that fails is sent again.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_config::BackupConfig;
use hellojohn_domain::clock::Clock;
use hellojohn_domain::rng::{self, Rng};
use reqwest::header::{CONTENT_LENGTH, ETAG, RANGE};
use reqwest::redirect::Policy;
use reqwest::{Client, RequestBuilder};
use rusty_s3::{Bucket, Credentials, Method, UrlStyle, signing};
use url::Url;

use super::call::told;

/// Bytes of a part. S3 takes 10,000 parts, so an object has at most 156 GiB.
const PART: usize = 16 << 20;
const CONNECT: Duration = Duration::from_secs(10);
/// Limit for one request.
const REQUEST: Duration = Duration::from_secs(5 * 60);
const TRIES: u32 = 4;
/// Outlasts all tries of a request.
const SIGNATURE_SECONDS: u64 = 60 * 60;
/// Most pages of a listing.
const MAX_PAGES: usize = 1_000;

/// Why the bucket cannot be used. Contains no signed URL.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the bucket of backups: {0}")]
pub struct BackupBucketError(String);

#[derive(Debug)]
pub struct BackupBucket {
    client: Client,
    bucket: Bucket,
    credentials: Credentials,
    clock: Arc<dyn Clock>,
    rng: Arc<dyn Rng>,
}

struct BucketAnswer {
    status: u16,
    etag: String,
    body: Vec<u8>,
}

impl BackupBucket {
    /// Makes no call.
    pub fn new(
        config: &BackupConfig,
        name: &str,
        clock: Arc<dyn Clock>,
        rng: Arc<dyn Rng>,
    ) -> Result<Self, BackupBucketError> {
        let (Some(endpoint), Some(key), Some(secret)) =
            (&config.s3_endpoint, &config.s3_access_key_id, &config.s3_secret_access_key)
        else {
            return Err(fault(
                "set BACKUP_S3_ENDPOINT, BACKUP_S3_ACCESS_KEY_ID and BACKUP_S3_SECRET_ACCESS_KEY",
            ));
        };
        let style = if config.s3_path_style { UrlStyle::Path } else { UrlStyle::VirtualHost };
        let bucket = Bucket::new(endpoint.url().clone(), style, name.to_owned(), config.s3_region.clone());
        // Fails only if the process has a provider already.
        drop(rustls::crypto::ring::default_provider().install_default());
        let mut client =
            Client::builder().redirect(Policy::none()).no_proxy().connect_timeout(CONNECT).timeout(REQUEST);
        if !endpoint.is_https() {
            client = client.tls_certs_only([]);
        }
        Ok(Self {
            client: client.build().map_err(|_| fault("this machine has no CA certificates"))?,
            bucket: bucket.map_err(|error| fault(error.to_string()))?,
            credentials: Credentials::new(key.expose(), secret.expose()),
            clock,
            rng,
        })
    }

    pub fn name(&self) -> &str {
        self.bucket.name()
    }

    /// The keys that begin with `prefix`. Characters that XML escapes stay escaped.
    pub async fn list(&self, prefix: &str) -> Result<Vec<String>, BackupBucketError> {
        let mut keys: Vec<String> = Vec::new();
        for _ in 0..MAX_PAGES {
            let mut query = vec![("list-type", "2"), ("prefix", prefix)];
            query.extend(keys.last().map(|last| ("start-after", last.as_str())));
            let url = self.sign(Method::Get, "", &query)?;
            let page = self.send(self.client.get(url)).await?.accepted()?;
            keys.extend(page.texts_of("Key"));
            if page.texts_of("IsTruncated") != ["true"] {
                return Ok(keys);
            }
        }
        Err(fault(format!("its list has more than {MAX_PAGES} pages")))
    }

    /// One part of an object, from `offset` on. It is empty at the object's end.
    pub async fn read(&self, key: &str, offset: u64) -> Result<Vec<u8>, BackupBucketError> {
        let range = format!("bytes={offset}-{}", offset + PART as u64 - 1);
        let answer =
            self.send(self.client.get(self.sign(Method::Get, key, &[])?).header(RANGE, range)).await?;
        Ok(if answer.status == 416 { Vec::new() } else { answer.accepted()?.body })
    }

    pub async fn delete(&self, key: &str) -> Result<(), BackupBucketError> {
        self.send(self.client.delete(self.sign(Method::Delete, key, &[])?)).await?.accepted().map(drop)
    }

    /// Begins an object. It appears at [`BucketUpload::finish`].
    pub async fn upload(&self, key: &str) -> Result<BucketUpload<'_>, BackupBucketError> {
        let url = self.sign(Method::Post, key, &[("uploads", "")])?;
        let answer = self.send(self.client.post(url).header(CONTENT_LENGTH, "0")).await?.accepted()?;
        let id = answer.texts_of("UploadId").pop().ok_or_else(|| fault("it does not begin an upload"))?;
        Ok(BucketUpload { bucket: self, key: key.to_owned(), id, waiting: Vec::new(), parts: Vec::new() })
    }

    /// `query` must be sorted by name.
    fn sign(&self, method: Method, key: &str, query: &[(&str, &str)]) -> Result<Url, BackupBucketError> {
        let Ok(now) = self.clock.now().to_string().parse() else {
            return Err(fault("this machine's clock is wrong"));
        };
        Ok(signing::sign(
            &now,
            method,
            self.bucket.object_url(key),
            self.credentials.key(),
            self.credentials.secret(),
            None,
            self.bucket.region(),
            SIGNATURE_SECONDS,
            query.iter().copied(),
            std::iter::empty(),
        ))
    }

    async fn send(&self, request: RequestBuilder) -> Result<BucketAnswer, BackupBucketError> {
        for tried in 1..TRIES {
            let Some(copy) = request.try_clone() else { break };
            if let Ok(answer) = Box::pin(send_once(copy)).await
                && answer.status < 500
                && answer.status != 429
            {
                return Ok(answer);
            }
            tokio::time::sleep(rng::retry_pause(self.rng.as_ref(), tried)).await;
        }
        Box::pin(send_once(request)).await
    }
}

async fn send_once(request: RequestBuilder) -> Result<BucketAnswer, BackupBucketError> {
    let broken = |error: reqwest::Error| {
        if error.is_timeout() { fault("no answer in time") } else { fault(told(&error)) }
    };
    let mut response = request.send().await.map_err(broken)?;
    let etag =
        response.headers().get(ETAG).and_then(|etag| etag.to_str().ok()).unwrap_or_default().to_owned();
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(broken)? {
        if body.len() + chunk.len() > PART {
            return Err(fault("it sends more than was asked for"));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(BucketAnswer { status: response.status().as_u16(), etag, body })
}

fn fault(text: impl Into<String>) -> BackupBucketError {
    BackupBucketError(text.into())
}

impl BucketAnswer {
    fn accepted(self) -> Result<Self, BackupBucketError> {
        if (200..300).contains(&self.status) { Ok(self) } else { Err(self.refusal()) }
    }

    /// Only the code, because the rest of a refusal can repeat the signature.
    fn refusal(&self) -> BackupBucketError {
        fault(format!("it answers {} {:.64}", self.status, self.texts_of("Code").concat()))
    }

    fn texts_of(&self, element: &str) -> Vec<String> {
        let (xml, tag) = (String::from_utf8_lossy(&self.body), format!("<{element}>"));
        xml.split(tag.as_str()).skip(1).filter_map(|rest| Some(rest.split_once('<')?.0.to_owned())).collect()
    }
}

/// An object that is being written.
#[derive(Debug)]
pub struct BucketUpload<'a> {
    bucket: &'a BackupBucket,
    key: String,
    id: String,
    waiting: Vec<u8>,
    /// The XML that names each part that was sent.
    parts: Vec<String>,
}

impl BucketUpload<'_> {
    pub async fn write(&mut self, bytes: &[u8]) -> Result<(), BackupBucketError> {
        self.waiting.extend_from_slice(bytes);
        while self.waiting.len() > PART {
            self.send_part().await?;
        }
        Ok(())
    }

    pub async fn finish(&mut self) -> Result<(), BackupBucketError> {
        self.send_part().await?;
        let parts = format!("<CompleteMultipartUpload>{}</CompleteMultipartUpload>", self.parts.concat());
        let url = self.bucket.sign(Method::Post, &self.key, &[("uploadId", self.id.as_str())])?;
        let answer = self.bucket.send(self.bucket.client.post(url).body(parts)).await?.accepted()?;
        // S3 sends the status before it knows the result.
        if answer.texts_of("Code").is_empty() { Ok(()) } else { Err(answer.refusal()) }
    }

    /// Frees the parts that were sent.
    pub async fn abort(&self) -> Result<(), BackupBucketError> {
        let url = self.bucket.sign(Method::Delete, &self.key, &[("uploadId", self.id.as_str())])?;
        self.bucket.send(self.bucket.client.delete(url)).await?.accepted().map(drop)
    }

    async fn send_part(&mut self) -> Result<(), BackupBucketError> {
        let rest = self.waiting.split_off(self.waiting.len().min(PART));
        let (part, number) = (std::mem::replace(&mut self.waiting, rest), (self.parts.len() + 1).to_string());
        let query = [("partNumber", number.as_str()), ("uploadId", self.id.as_str())];
        let url = self.bucket.sign(Method::Put, &self.key, &query)?;
        let etag = self.bucket.send(self.bucket.client.put(url).body(part)).await?.accepted()?.etag;
        self.parts.push(format!("<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>"));
        Ok(())
    }
}
