//! `pictures`: uploaded pictures of users and logos of tenants.

use super::s3::{S3Credentials, credentials_source};
use crate::secret::Secret;
use crate::section_reader::SectionReader;
use crate::setting::{RawValue, section};
use crate::value::url::{BaseUrl, base_url};
use crate::value::{Invalid, quoted, switch, whole};

/// Where new pictures are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PictureStore {
    Off,
    Postgres,
    S3,
}

section! {
    /// Uploaded pictures and logos.
    pub struct PicturesConfig in "pictures" {
        /// Where uploaded pictures and logos are kept: `postgres` or `s3`. With `off`, none is accepted or served.
        store: PictureStore = Literal("off"), env ["PICTURES_STORE"], Public, store_kind;
        /// The maximum size of an uploaded picture in megapixels. Decoding a photo takes 3 MB of memory per megapixel.
        max_megapixels: u32 = Literal("52"), env ["PICTURES_MAX_MEGAPIXELS"], Public, whole(1, 250);
        /// The URL of the S3-compatible server, without the bucket.
        s3_endpoint: Option<BaseUrl> = Unset("no bucket"), env ["PICTURES_S3_ENDPOINT"], Public, base_url;
        /// The name of the bucket. It must exist, and it should be private.
        s3_bucket: Option<String> = Unset("no bucket"), env ["PICTURES_S3_BUCKET"], Public, plain_name;
        /// The region of the bucket.
        s3_region: String = Literal("us-east-1"), env ["PICTURES_S3_REGION"], Public, plain_name;
        /// Put the bucket's name into the path of requests. With 0, it goes into the host name.
        s3_path_style: bool = Literal("1"), env ["PICTURES_S3_PATH_STYLE"], Public, switch;
        /// The ID of an access key that may put, get and delete objects.
        s3_access_key_id: Option<Secret> = Unset("no bucket"), env ["PICTURES_S3_ACCESS_KEY_ID"], Secret, credential;
        /// The secret of the access key.
        s3_secret_access_key: Option<Secret> = Unset("no bucket"), env ["PICTURES_S3_SECRET_ACCESS_KEY"], Secret,
            credential;
        /// The session token of a temporary access key.
        s3_session_token: Option<Secret> = Unset("a permanent key"), env ["PICTURES_S3_SESSION_TOKEN"], Secret,
            credential;
        /// `key` uses the access key above. `platform` uses the variables `AWS_*`, IRSA, Pod Identity or the instance's role.
        s3_credentials: S3Credentials = Literal("key"), env ["PICTURES_S3_CREDENTIALS"], Public, credentials_source;
    }
}

impl PicturesConfig {
    pub(crate) fn validate(&self, intake: &mut SectionReader<'_>) {
        let uses_platform = matches!(self.s3_credentials, S3Credentials::Platform(_));
        let parts = [
            ("pictures.s3_endpoint", self.s3_endpoint.is_some()),
            ("pictures.s3_bucket", self.s3_bucket.is_some()),
            ("pictures.s3_access_key_id", uses_platform || self.s3_access_key_id.is_some()),
            ("pictures.s3_secret_access_key", uses_platform || self.s3_secret_access_key.is_some()),
        ];
        for (key, is_set) in parts {
            if self.store == PictureStore::S3 && !is_set {
                intake.missing(
                    key,
                    "is not set, and PICTURES_STORE=s3 needs it",
                    "set it, or use PICTURES_STORE=postgres",
                );
            }
        }
    }
}

fn store_kind(raw: &RawValue) -> Result<PictureStore, Invalid> {
    let text = raw.text()?;
    match text.to_ascii_lowercase().as_str() {
        "off" => Ok(PictureStore::Off),
        "postgres" | "postgresql" => Ok(PictureStore::Postgres),
        "s3" => Ok(PictureStore::S3),
        _ => Err(Invalid::new(format!("{} is no store", quoted(text)), "write postgres, s3 or off")),
    }
}

pub(super) fn plain_name(raw: &RawValue) -> Result<String, Invalid> {
    let text = raw.text()?;
    if text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte)) {
        return Ok(text.to_owned());
    }
    Err(Invalid::new(
        format!("{} is not a name", quoted(text)),
        "write the name alone, without s3:// or a path",
    ))
}

pub(super) fn credential(raw: &RawValue) -> Result<Secret, Invalid> {
    raw.text().map(Secret::new)
}
