//! The source of a bucket's credentials, for the sections `pictures` and `backup`.

use std::collections::BTreeMap;

use crate::secret::Secret;
use crate::setting::RawValue;
use crate::value::{Invalid, quoted};

/// Whose credentials open a bucket.
#[derive(Debug, Clone)]
pub enum S3Credentials {
    /// The access key in the bucket's own settings.
    AccessKey,
    Platform(AwsVariables),
}

/// The variables `AWS_*`. They are no settings, because they may be meant for another program.
#[derive(Debug, Clone, Default)]
pub struct AwsVariables(BTreeMap<String, Secret>);

impl AwsVariables {
    pub(crate) fn among(variables: BTreeMap<String, String>) -> Self {
        let of_aws = variables.into_iter().filter(|(name, _)| name.starts_with("AWS_"));
        Self(of_aws.map(|(name, value)| (name, Secret::new(value))).collect())
    }

    /// The value, which may be a secret. An empty one counts as unset.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|value| value.expose().trim()).filter(|value| !value.is_empty())
    }
}

/// `load` fills in the platform's variables.
pub(super) fn credentials_source(raw: &RawValue) -> Result<S3Credentials, Invalid> {
    let text = raw.text()?;
    match text.to_ascii_lowercase().as_str() {
        "key" => Ok(S3Credentials::AccessKey),
        "platform" => Ok(S3Credentials::Platform(AwsVariables::default())),
        _ => Err(Invalid::new(
            format!("{} is no source of credentials", quoted(text)),
            "write key or platform",
        )),
    }
}
