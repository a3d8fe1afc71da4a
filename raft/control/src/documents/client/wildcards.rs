//! The wildcards among a client's exceptions: which URIs need one, and how exact URIs replace them.

use crate::documents::{Client, ClientExceptions, ClientExceptionsPatch, ClientPatch, ClientType, Patch};
use crate::format::CLAIMS_FORMAT;
use crate::redirect_uri_matches;
use crate::validate::{DocumentErrors, matches_redirect_pattern};

/// When a browser returns to an application.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RedirectKind {
    /// With an authorization response.
    Login,
    /// After a logout.
    Logout,
}

/// What is kept of a URI that only a wildcard allows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WildcardUse {
    /// The URI up to its parameters, which may hold secrets.
    pub uri: String,
    /// Whether it had a query, a fragment, or a path parameter such as `;jsessionid=`.
    pub has_parameters: bool,
}

impl Client {
    /// Whether the client's exceptions have a wildcard of either kind.
    pub fn has_wildcards(&self) -> bool {
        self.wildcards(RedirectKind::Login).chain(self.wildcards(RedirectKind::Logout)).next().is_some()
    }

    /// Whether a wildcard allows the URI.
    pub fn is_below_wildcard(&self, kind: RedirectKind, presented: &str) -> bool {
        let is_public = self.client_type == ClientType::Public;
        self.wildcards(kind).any(|pattern| matches_redirect_pattern(pattern, presented, is_public))
    }

    /// `None` unless the URI is allowed only by a wildcard.
    pub fn wildcard_use(&self, kind: RedirectKind, presented: &str) -> Option<WildcardUse> {
        if !self.is_below_wildcard(kind, presented) || self.is_listed(kind, presented) {
            return None;
        }
        let bare = presented.split(['?', '#', ';']).next().unwrap_or_default();
        // A local application may take another port at each login, and one entry allows them all.
        let for_any_port = without_port(bare)
            .filter(|uri| self.client_type == ClientType::Public && redirect_uri_matches(uri, bare));
        Some(WildcardUse {
            uri: for_any_port.unwrap_or_else(|| bare.to_owned()),
            has_parameters: bare != presented,
        })
    }

    /// The patch that puts these exact URIs in the place of the wildcards. A kind without a URI keeps its wildcards.
    pub fn replace_wildcards(&self, logins: &[String], logouts: &[String]) -> ClientPatch {
        let (exact_logins, other_logins) = self.extended_lists(RedirectKind::Login, logins);
        let (exact_logouts, other_logouts) = self.extended_lists(RedirectKind::Logout, logouts);
        let mut left = self.exceptions.clone().unwrap_or_default();
        (left.redirect_uris, left.post_logout_redirect_uris) = (other_logins, other_logouts);
        let exceptions = if left == ClientExceptions::default() {
            Patch::Clear
        } else {
            Patch::Set(ClientExceptionsPatch {
                redirect_uris: Patch::Set(left.redirect_uris),
                post_logout_redirect_uris: Patch::Set(left.post_logout_redirect_uris),
                ..ClientExceptionsPatch::default()
            })
        };
        ClientPatch {
            redirect_uris: Patch::Set(exact_logins),
            post_logout_redirect_uris: Patch::Set(exact_logouts),
            exceptions,
            ..ClientPatch::default()
        }
    }

    /// The client's own list and its remaining exceptions, each with the added URIs that belong there.
    fn extended_lists(&self, kind: RedirectKind, added: &[String]) -> (Vec<String>, Vec<String>) {
        let mut usual = match kind {
            RedirectKind::Login => self.redirect_uris.clone(),
            RedirectKind::Logout => self.post_logout_redirect_uris.clone(),
        };
        if added.is_empty() {
            return (usual, self.exceptional_uris(kind).map(str::to_owned).collect());
        }
        let mut exceptions: Vec<String> = self.exact_exceptions(kind).map(str::to_owned).collect();
        for uri in added {
            let mut errors = DocumentErrors::of_format(CLAIMS_FORMAT);
            errors.redirect_uri("", uri);
            // A scheme such as `myapp` stays an exception.
            let list = if errors.into_result().is_ok() { &mut usual } else { &mut exceptions };
            if !list.contains(uri) {
                list.push(uri.clone());
            }
        }
        (usual, exceptions)
    }

    pub(super) fn exact_exceptions(&self, kind: RedirectKind) -> impl Iterator<Item = &str> {
        self.exceptional_uris(kind).filter(|uri| !uri.ends_with('*'))
    }

    fn wildcards(&self, kind: RedirectKind) -> impl Iterator<Item = &str> {
        self.exceptional_uris(kind).filter(|uri| uri.ends_with('*'))
    }

    fn exceptional_uris(&self, kind: RedirectKind) -> impl Iterator<Item = &str> {
        let list = self.exceptions.as_ref().map(|exceptions| match kind {
            RedirectKind::Login => &exceptions.redirect_uris,
            RedirectKind::Logout => &exceptions.post_logout_redirect_uris,
        });
        list.into_iter().flatten().map(String::as_str)
    }
}

fn without_port(uri: &str) -> Option<String> {
    let rest = uri.strip_prefix("http://")?;
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    Some(format!("http://{}{path}", authority.rsplit_once(':')?.0))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use uuid::Uuid;

    use super::*;
    use crate::{ClientId, Timestamp};

    fn client_with(patch: Value) -> Client {
        let new = Client::new(Uuid::nil(), ClientId::parse("app").unwrap(), Timestamp::default());
        new.merged(&serde_json::from_value(patch).unwrap(), CLAIMS_FORMAT).unwrap()
    }

    #[test]
    fn a_use_has_no_parameters_and_no_local_port() {
        let patterns = ["https://app.example/*", "http://localhost/*", "http://[::1]/*", "myapp://cb"];
        let client = client_with(
            json!({"redirect_uris": ["https://app.example/cb"], "exceptions": {"redirect_uris": patterns}}),
        );
        for (presented, expected) in [
            ("https://app.example/a", Some(("https://app.example/a", false))),
            ("https://app.example/cb?token=1", Some(("https://app.example/cb", true))),
            ("https://app.example/a#/b", Some(("https://app.example/a", true))),
            ("https://app.example/a;jsessionid=1", Some(("https://app.example/a", true))),
            ("http://localhost:5123/a", Some(("http://localhost/a", false))),
            ("http://[::1]/a", Some(("http://[::1]/a", false))),
            ("https://app.example/cb", None),
            ("myapp://cb", None),
            ("https://other.example/a", None),
        ] {
            let expected =
                expected.map(|(uri, has_parameters)| WildcardUse { uri: uri.to_owned(), has_parameters });
            assert_eq!(client.wildcard_use(RedirectKind::Login, presented), expected, "{presented}");
            assert_eq!(client.wildcard_use(RedirectKind::Logout, presented), None, "{presented}");
        }
    }

    #[test]
    fn other_exceptions_outlast_the_wildcards() {
        let patterns = ["https://app.example/*", "myapp://cb/*", "myapp://fixed"];
        let client = client_with(json!({"exceptions": {"redirect_uris": patterns, "short_secret": true}}));
        let used = ["https://app.example/a", "https://app.example/a", "myapp://cb/b"].map(str::to_owned);
        let after = client.merged(&client.replace_wildcards(&used, &[]), CLAIMS_FORMAT).unwrap();
        assert_eq!(after.redirect_uris, ["https://app.example/a"]);
        let left = after.exceptions.unwrap();
        assert_eq!(left.redirect_uris, ["myapp://fixed", "myapp://cb/b"]);
        assert!(left.short_secret);
    }

    #[test]
    fn a_kind_without_an_added_uri_keeps_its_wildcards() {
        let patterns = ["https://app.example/*"];
        let client = client_with(
            json!({"exceptions": {"redirect_uris": patterns, "post_logout_redirect_uris": patterns}}),
        );
        let used = ["https://app.example/a".to_owned()];
        for (patch, kept) in [
            (client.replace_wildcards(&used, &[]), RedirectKind::Logout),
            (client.replace_wildcards(&[], &used), RedirectKind::Login),
        ] {
            let after = client.merged(&patch, CLAIMS_FORMAT).unwrap();
            for kind in [RedirectKind::Login, RedirectKind::Logout] {
                assert_eq!(after.is_below_wildcard(kind, "https://app.example/b"), kind == kept);
            }
        }
    }
}
