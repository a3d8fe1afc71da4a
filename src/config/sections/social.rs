//! `social`: login with accounts of other identity providers. Each tenant can have its own; these settings are for
//! Google in all tenants.

use std::time::Duration;

use hellojohn_control::{ClientId, Slug};

use super::admin::slugs;
use crate::layers::Resolved;
use crate::secret::Secret;
use crate::section_reader::SectionReader;
use crate::setting::{RawValue, section};
use crate::value::url::{self, BaseUrl};
use crate::value::{Invalid, duration, each, quoted, switch};

/// Longest client id or secret.
const MAX_LOGIN: usize = 1_024;

section! {
    /// Login with accounts of other identity providers.
    pub struct SocialConfig in "social" {
        /// Let users log in with Google. This applies to every tenant that has no provider of its own named `google`. A
        /// client must list `google` in its `providers`.
        google_enabled: bool = Literal("0"), env ["GOOGLE_ENABLED"], Public, switch;
        /// The client ID of this installation at Google.
        google_client_id: Option<String> = Unset("required with social.google_enabled"), env ["GOOGLE_CLIENT_ID"], Public, client_id;
        /// The client secret for `social.google_client_id`.
        google_client_secret: Option<Secret> = Unset("required with social.google_enabled"), env ["GOOGLE_CLIENT_SECRET"], Secret,
            client_secret;
        /// The redirect URI that you have registered at Google.
        google_redirect_url: BaseUrl = Derived("server.public_url and /v1/auth/social/google/callback", default_redirect_url),
            env ["GOOGLE_REDIRECT_URL"], Public, url::base_url;
        /// The scopes to request from Google.
        google_scopes: Vec<String> = Literal("openid email profile"), env ["GOOGLE_SCOPES"], Public, scopes;
        /// The tenants that may use this provider. An empty list allows all tenants.
        google_allowed_tenants: Vec<Slug> = Literal(""), env ["GOOGLE_ALLOWED_TENANTS"], Public, slugs;
        /// The clients that may use this provider. An empty list allows all clients that list `google` in their
        /// `providers`.
        google_allowed_clients: Vec<ClientId> = Literal(""), env ["GOOGLE_ALLOWED_CLIENTS"], Public, clients;
        /// The issuer of Google's ID tokens. Change it only to test without Google.
        google_issuer: BaseUrl = Literal("https://accounts.google.com"), env ["GOOGLE_ISSUER"], Public, url::base_url;
        /// The lifetime of the one-time code that an application exchanges for tokens after a login at an identity
        /// provider.
        login_code_ttl: Duration = Literal("1m"), env ["SOCIAL_LOGIN_CODE_TTL"], Public,
            duration::between(Duration::from_secs(10), Duration::from_secs(600));
    }
}

impl SocialConfig {
    pub(crate) fn validate(&self, public_url: &BaseUrl, intake: &mut SectionReader<'_>) {
        const NEEDED: &str = "is not set, and social.google_enabled needs it";
        const REMEDY: &str = "make a client of the kind web application in the Google Cloud console";
        if !self.google_enabled {
            return;
        }
        if self.google_client_id.is_none() {
            intake.missing("social.google_client_id", NEEDED, REMEDY);
        }
        if self.google_client_secret.is_none() {
            intake.missing("social.google_client_secret", NEEDED, REMEDY);
        }
        if self.google_redirect_url.url().origin() != public_url.url().origin() {
            intake.warn(
                "social.google_redirect_url",
                "has another origin than server.public_url, so a browser does not send the cookie of a started login to it",
            );
        }
    }
}

fn default_redirect_url(resolved: &Resolved) -> Option<String> {
    Some(format!("{}/v1/auth/social/google/callback", resolved.text("server.public_url")?))
}

fn client_id(raw: &RawValue) -> Result<String, Invalid> {
    let text = raw.text()?;
    if text.len() > MAX_LOGIN || text.chars().any(|c| !c.is_ascii_graphic()) {
        return Err(Invalid::new(format!("{} is no client ID", quoted(text)), "copy it from the provider"));
    }
    Ok(text.to_owned())
}

fn client_secret(raw: &RawValue) -> Result<Secret, Invalid> {
    let text = raw.text()?;
    if text.len() > MAX_LOGIN || text.chars().any(|c| !c.is_ascii_graphic()) {
        return Err(Invalid::new("is too long or not printable ASCII", "copy it from the provider"));
    }
    Ok(Secret::new(text))
}

/// Scopes of another provider, separated by spaces, commas or semicolons.
fn scopes(raw: &RawValue) -> Result<Vec<String>, Invalid> {
    let names = raw.items()?.into_iter().flat_map(str::split_whitespace);
    names
        .map(|name| match name.len() <= 256 && name.bytes().all(|byte| byte.is_ascii_graphic()) {
            true => Ok(name.to_owned()),
            false => Err(Invalid::new(format!("{} is no scope", quoted(name)), "write openid email profile")),
        })
        .collect()
}

fn clients(raw: &RawValue) -> Result<Vec<ClientId>, Invalid> {
    each(raw, |item| {
        ClientId::parse(item)
            .map_err(|error| Invalid::new(format!("{} is no client", quoted(item)), format!("a {error}")))
    })
}
