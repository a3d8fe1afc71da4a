//! The headers in which a protected site receives the user.

use hellojohn_control::documents::{ClaimSource, Client, UserField};
use hellojohn_domain::accounts::user::User;

use crate::tokens::RoleClaims;
use crate::tokens::source_values::source_texts;
use crate::{Code, Error, Result};

/// Web servers refuse longer header lines.
const MAX_GROUPS: usize = 8000;
/// Most bytes in the names and values of `proxy.headers`. With the groups, they must fit into nginx's buffer of 16 KiB.
const MAX_CONFIGURED: usize = 6000;

const IDENTITY: [&str; 5] = ["Remote-Id", "Remote-User", "Remote-Name", "Remote-Email", "Remote-Groups"];

/// The headers of a request without a user. The proxy replaces the caller's with them.
pub(super) fn empty_headers(client: &Client) -> Vec<(&str, String)> {
    let mut names: Vec<&str> = IDENTITY.to_vec();
    names.extend(client.proxy.iter().flat_map(|proxy| proxy.headers.keys()).map(String::as_str));
    names.into_iter().map(|name| (name, String::new())).collect()
}

/// Every header, also an empty one, so that the proxy replaces the caller's.
///
/// # Errors
/// `access_denied` if they are too long, because a site would take a shortened value for the whole one.
pub(crate) fn site_headers<'a>(
    client: &'a Client,
    user: &User,
    rights: &RoleClaims,
) -> Result<Vec<(&'a str, String)>> {
    let value = |source: &ClaimSource| {
        source_texts(source, client, user, rights).join(",").replace(char::is_control, " ").trim().to_owned()
    };
    let groups = value(&ClaimSource::Roles);
    if groups.len() > MAX_GROUPS {
        let detail = "the user's groups do not fit into Remote-Groups: set the client's visible_groups";
        return Err(Error::new(Code::AccessDenied).detail(detail));
    }
    let sources = client.proxy.iter().flat_map(|proxy| &proxy.headers);
    let configured: Vec<_> = sources.map(|(name, source)| (name.as_str(), value(source))).collect();
    if configured.iter().map(|(name, value)| name.len() + value.len()).sum::<usize>() > MAX_CONFIGURED {
        let detail = format!(
            "the user's values for proxy.headers take more than {MAX_CONFIGURED} bytes: remove a header, or shorten a value"
        );
        return Err(Error::new(Code::AccessDenied).detail(detail));
    }
    let identity = [
        user.id.to_string(),
        user.username.clone().unwrap_or_else(|| user.id.to_string()),
        value(&ClaimSource::User(UserField::Name)),
        value(&ClaimSource::User(UserField::Email)),
        groups,
    ];
    let mut headers: Vec<(&str, String)> = IDENTITY.into_iter().zip(identity).collect();
    headers.extend(configured);
    Ok(headers)
}
