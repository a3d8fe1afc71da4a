//! `oauth`: consent without a question, and who may introspect tokens.

use hellojohn_control::ScopeName;
use hellojohn_control::documents::ClientDefaults;

use crate::secret::Secret;
use crate::section_reader::SectionReader;
use crate::setting::{RawValue, section};
use crate::value::{Invalid, quoted, switch};

/// Lengths of the password of resource servers.
const PASSWORD: std::ops::RangeInclusive<usize> = 16..=256;

section! {
    /// OAuth and OpenID Connect.
    pub struct OAuthConfig in "oauth" {
        /// Grant the scopes in `oauth.consent_auto_scopes` without asking the user. The consent is still recorded.
        /// Clients that set `require_consent` are excluded.
        consent_auto: bool = Literal("1"), env ["CONSENT_AUTO"], Public, switch;
        /// The scopes that `oauth.consent_auto` grants without asking the user.
        consent_auto_scopes: Vec<ScopeName> = Literal("openid email profile"), env ["CONSENT_AUTO_SCOPES"], Public, scopes;
        /// Let the authorization endpoint accept an access token in the `Authorization` header in place of a browser
        /// session. This is for applications that have their own login form.
        allow_bearer_session: bool = Literal("0"), env ["AUTH_ALLOW_BEARER_SESSION"], Public, switch;
        /// The client defaults that a new tenant gets. `compatible` gives the defaults that well-known applications
        /// expect. `strict` gives those of version 0.1, for programs that were written for it. Existing tenants keep
        /// their value.
        client_defaults: Option<ClientDefaults> = Unset("compatible; strict in a cluster that the first release formed"),
            env ["CLIENT_DEFAULTS"], Public, client_defaults;
        /// The username (HTTP Basic) with which a resource server may introspect the tokens of every tenant.
        introspect_basic_user: Option<String> = Unset("clients may introspect their own tokens only"),
            env ["INTROSPECT_BASIC_USER"], Public, name;
        /// The password for `oauth.introspect_basic_user`.
        introspect_basic_pass: Option<Secret> = Unset("clients may introspect their own tokens only"),
            env ["INTROSPECT_BASIC_PASS"], Secret, password;
    }
}

impl OAuthConfig {
    pub(crate) fn validate(&self, intake: &mut SectionReader<'_>) {
        if self.introspect_basic_user.is_some() != self.introspect_basic_pass.is_some() {
            intake.conflict(
                &["oauth.introspect_basic_user", "oauth.introspect_basic_pass"],
                "name and password belong together, and one is missing",
                "set both oauth.introspect_basic_user and oauth.introspect_basic_pass, or none",
            );
        }
    }
}

fn client_defaults(raw: &RawValue) -> Result<ClientDefaults, Invalid> {
    match raw.text()? {
        "strict" => Ok(ClientDefaults::Strict),
        "compatible" => Ok(ClientDefaults::Compatible),
        other => Err(Invalid::new(format!("{} is unknown", quoted(other)), "write compatible or strict")),
    }
}

fn scopes(raw: &RawValue) -> Result<Vec<ScopeName>, Invalid> {
    let items = raw.items()?;
    let names = items.into_iter().flat_map(str::split_whitespace);
    names
        .map(|name| {
            ScopeName::parse(name).map_err(|error| {
                Invalid::new(format!("{} is no scope: {error}", quoted(name)), "use the names of scopes")
            })
        })
        .collect()
}

fn name(raw: &RawValue) -> Result<String, Invalid> {
    let text = raw.text()?;
    // A colon ends the name in an Authorization header (RFC 7617 §2).
    if text.is_empty() || text.len() > 128 || text.contains(|c: char| c == ':' || !c.is_ascii_graphic()) {
        return Err(Invalid::new(
            format!("{} is not 1 to 128 printable ASCII characters without a colon", quoted(text)),
            "choose another name",
        ));
    }
    Ok(text.to_owned())
}

fn password(raw: &RawValue) -> Result<Secret, Invalid> {
    let text = raw.text()?;
    if !PASSWORD.contains(&text.len()) || text.chars().any(|c| !c.is_ascii_graphic()) {
        return Err(Invalid::new(
            "is not 16 to 256 printable ASCII characters without a space",
            "make one, for example by `openssl rand -hex 32`",
        ));
    }
    Ok(Secret::new(text))
}
