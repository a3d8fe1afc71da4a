//! Whose credentials sign the requests: an access key of the settings, or what the platform provides.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_config::Secret;
use hellojohn_config::sections::s3::{AwsVariables, S3Credentials};
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key, AwsCredential};
use object_store::{RetryConfig, StaticCredentialProvider};

use super::fault::S3Fault;
use super::transport::{S3Signer, S3Transport};
use crate::outbound::Egress;
use crate::outbound::call::MAX_ANSWER;

/// Limit for one request to the platform. It is below that of a picture, so that the error names the platform.
const PLATFORM_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) enum S3Identity<'a> {
    AccessKey { id: &'a str, secret: &'a str, token: Option<&'a str> },
    Platform(&'a AwsVariables),
}

impl<'a> S3Identity<'a> {
    /// `None` if an access key is needed and there is none.
    pub(super) fn chosen(
        choice: &'a S3Credentials,
        key: Option<(&'a Secret, &'a Secret)>,
        token: Option<&'a Secret>,
    ) -> Option<Self> {
        match choice {
            S3Credentials::AccessKey => key.map(|(id, secret)| Self::AccessKey {
                id: id.expose(),
                secret: secret.expose(),
                token: token.map(Secret::expose),
            }),
            S3Credentials::Platform(variables) => Some(Self::Platform(variables)),
        }
    }

    /// Makes no call.
    pub(super) fn signer(&self, region: &str, egress: &Egress) -> Result<S3Signer, S3Fault> {
        match *self {
            Self::AccessKey { id, secret, token } => {
                let key = AwsCredential {
                    key_id: id.to_owned(),
                    secret_key: secret.to_owned(),
                    token: token.map(str::to_owned),
                };
                let credentials = Arc::new(StaticCredentialProvider::new(key));
                Ok(S3Signer { credentials, source: "the access key", region: region.to_owned() })
            }
            Self::Platform(variables) => platform_signer(variables, region, egress),
        }
    }
}

/// Takes the first source that the variables name. If that one fails, no other is tried.
fn platform_signer(variables: &AwsVariables, region: &str, egress: &Egress) -> Result<S3Signer, S3Fault> {
    if let Some((id, secret)) = pair(variables, "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")? {
        return S3Identity::AccessKey { id, secret, token: variables.get("AWS_SESSION_TOKEN") }
            .signer(region, egress);
    }
    if let Some((role, file)) = pair(variables, "AWS_ROLE_ARN", "AWS_WEB_IDENTITY_TOKEN_FILE")? {
        let regional = format!("https://sts.{}.amazonaws.com", variables.get("AWS_REGION").unwrap_or(region));
        let url = variables.get("AWS_ENDPOINT_URL_STS").unwrap_or(&regional);
        let session = variables.get("AWS_ROLE_SESSION_NAME").unwrap_or("hellojohn");
        let options = [
            (Key::StsEndpoint, url),
            (Key::RoleArn, role),
            (Key::WebIdentityTokenFile, file),
            (Key::RoleSessionName, session),
        ];
        return renewing_signer("STS", &options, region, egress);
    }
    if let Some(path) = variables.get("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") {
        return renewing_signer(
            "the agent of ECS",
            &[(Key::ContainerCredentialsRelativeUri, path)],
            region,
            egress,
        );
    }
    if let Some((url, file)) =
        pair(variables, "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")?
    {
        let options = [(Key::ContainerCredentialsFullUri, url), (Key::ContainerAuthorizationTokenFile, file)];
        return renewing_signer("the agent of Pod Identity", &options, region, egress);
    }
    if variables.get("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return Err(S3Fault::lasting(
            "the platform names no credentials, and AWS_EC2_METADATA_DISABLED is set",
        ));
    }
    let url = variables.get("AWS_EC2_METADATA_SERVICE_ENDPOINT");
    let option = url.map(|url| (Key::MetadataEndpoint, url.trim_end_matches('/')));
    renewing_signer("the instance's metadata service", option.as_slice(), region, egress)
}

/// Half a pair is refused, because the next source would be another identity.
fn pair<'a>(
    variables: &'a AwsVariables,
    first: &str,
    second: &str,
) -> Result<Option<(&'a str, &'a str)>, S3Fault> {
    match (variables.get(first), variables.get(second)) {
        (Some(one), Some(other)) => Ok(Some((one, other))),
        (None, None) => Ok(None),
        _ => Err(S3Fault::lasting(format!("set both {first} and {second}, or neither"))),
    }
}

fn renewing_signer(
    source: &'static str,
    options: &[(Key, &str)],
    region: &str,
    egress: &Egress,
) -> Result<S3Signer, S3Fault> {
    let is_https = options.iter().any(|(_, value)| value.starts_with("https://"));
    // `object_store` hands out its sources of credentials only as part of a store.
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name("unused")
        .with_http_connector(S3Transport::new(egress, is_https, PLATFORM_TIMEOUT, MAX_ANSWER)?)
        // The next try of the bucket's request asks again.
        .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() });
    for &(key, value) in options {
        builder = builder.with_config(key, value);
    }
    Ok(S3Signer {
        credentials: Arc::clone(builder.build()?.credentials()),
        source,
        region: region.to_owned(),
    })
}
