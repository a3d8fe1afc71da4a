//! `backup`: the commands `backup` and `restore`. A running node uses none of these settings.

use std::path::PathBuf;
use std::time::Duration;

use super::pictures::{credential, plain_name};
use super::s3::{S3Credentials, credentials_source};
use crate::secret::Secret;
use crate::setting::{RawValue, section};
use crate::value::dsn::{self, PostgresUrl};
use crate::value::url::{BaseUrl, base_url};
use crate::value::{Invalid, duration, switch, whole};

/// Where an archive is, or where archives are kept.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BackupLocation {
    Path(PathBuf),
    /// The key has no slash at its ends, and may be empty.
    S3 {
        bucket: String,
        key: String,
    },
}

section! {
    /// The commands `backup` and `restore`.
    pub struct BackupConfig in "backup" {
        /// Where backups are kept: a directory, or `s3://bucket/prefix`. Every cluster needs its own.
        location: BackupLocation = Literal("/var/backups/hellojohn"), env ["BACKUP_LOCATION"], Public, backup_location;
        /// How many archives stay in that location after a good backup. With 0, all stay.
        keep: u32 = Literal("14"), env ["BACKUP_KEEP"], Public, whole(0, 100_000);
        /// Back up and restore the databases too. Set it to 0 if you back up PostgreSQL yourself.
        databases: bool = Literal("1"), env ["BACKUP_DATABASES"], Public, switch;
        /// A direct connection to the global database, if `STORAGE_DSN` leads to a pooler such as PgBouncer.
        dsn: Option<PostgresUrl> = Unset("storage.dsn is used"), env ["BACKUP_DSN"], Dsn, dsn::dsn;
        /// The longest time that a backup, its verification or a restore may take.
        timeout: Duration = Literal("6h"), env ["BACKUP_TIMEOUT"], Public,
            duration::between(Duration::from_secs(1), Duration::from_secs(7 * 86_400));
        /// The URL of the S3-compatible server, without the bucket.
        s3_endpoint: Option<BaseUrl> = Unset("no bucket"), env ["BACKUP_S3_ENDPOINT"], Public, base_url;
        /// The region of the bucket.
        s3_region: String = Literal("us-east-1"), env ["BACKUP_S3_REGION"], Public, plain_name;
        /// Put the bucket's name into the path of requests. With 0, it goes into the host name.
        s3_path_style: bool = Literal("1"), env ["BACKUP_S3_PATH_STYLE"], Public, switch;
        /// The ID of an access key that may list the bucket, and put, get and delete objects.
        s3_access_key_id: Option<Secret> = Unset("no bucket"), env ["BACKUP_S3_ACCESS_KEY_ID"], Secret, credential;
        /// The secret of the access key.
        s3_secret_access_key: Option<Secret> = Unset("no bucket"), env ["BACKUP_S3_SECRET_ACCESS_KEY"], Secret,
            credential;
        /// The session token of a temporary access key.
        s3_session_token: Option<Secret> = Unset("a permanent key"), env ["BACKUP_S3_SESSION_TOKEN"], Secret,
            credential;
        /// `key` uses the access key above. `platform` uses the variables `AWS_*`, IRSA, Pod Identity or the instance's role.
        s3_credentials: S3Credentials = Literal("key"), env ["BACKUP_S3_CREDENTIALS"], Public, credentials_source;
    }
}

impl BackupLocation {
    /// Reads a path or an `s3://` URL. The error is the remedy.
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        let Some((scheme, rest)) = text.split_once("://") else { return Ok(Self::Path(text.into())) };
        let (bucket, key) = rest.split_once('/').unwrap_or((rest, ""));
        let is_plain = rest.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._/".contains(&byte));
        if scheme != "s3" || bucket.is_empty() || !is_plain {
            return Err("write a path, or s3://bucket/prefix with letters, digits and - . _ /");
        }
        // Dots are resolved as in a URL (RFC 3986 §5.2.4). Most stores refuse empty segments.
        let mut segments = Vec::new();
        for segment in key.split('/') {
            match segment {
                "" | "." => {}
                ".." => {
                    segments.pop().ok_or("remove the .. that leads out of the bucket")?;
                }
                name => segments.push(name),
            }
        }
        Ok(Self::S3 { bucket: bucket.to_owned(), key: segments.join("/") })
    }
}

fn backup_location(raw: &RawValue) -> Result<BackupLocation, Invalid> {
    BackupLocation::parse(raw.text()?).map_err(|remedy| Invalid::new("is no place for backups", remedy))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_is_read_like_a_path() {
        for key in ["a/b", "/a//b/", "./a/./b", "a/c/../b"] {
            let clean = BackupLocation::S3 { bucket: "own".to_owned(), key: "a/b".to_owned() };
            assert_eq!(BackupLocation::parse(&format!("s3://own/{key}")), Ok(clean));
        }
        assert!(BackupLocation::parse("s3://own/../other").is_err());
    }
}
