//! The cookie with the page that a user was on the way to when they left for a mail or for an identity provider. The
//! pages of mailed links, and of logins that came to nothing, lead there.

use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_control::Slug;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::login::return_to::ReturnTo;
use hellojohn_service::Result;

use crate::server::cookies::{CookieRules, value_of};

const COOKIE: &str = "hj_return";
/// Applications forget an unfinished login after about this time.
const LIFE: Duration = Duration::from_secs(30 * 60);
/// Longest address that is kept, in bytes. Proxies refuse answers with long headers.
const LONGEST: usize = 1024;

/// The header that keeps the way to `target` for this tenant, or forgets an older one.
///
/// # Errors
/// `internal`, as [`CookieRules::set`].
pub(crate) fn keep_return(
    rules: &CookieRules,
    tenant: &Slug,
    target: Option<&ReturnTo>,
) -> Result<HeaderValue> {
    let target = target.map(ReturnTo::as_str).filter(|target| target.len() <= LONGEST);
    let value = target.map(|target| format!("{tenant}.{}", URL_SAFE_NO_PAD.encode(target)));
    let life = if value.is_some() { LIFE } else { Duration::ZERO };
    rules.set(&rules.own_name(COOKIE), &SecretString::from(value.unwrap_or_default()), life)
}

/// The kept address, if it is one of this tenant.
pub(crate) fn kept_return(
    rules: &CookieRules,
    headers: &HeaderMap,
    tenant: Option<&Slug>,
) -> Option<ReturnTo> {
    let value = value_of(headers, &rules.own_name(COOKIE))?;
    let (of, target) = value.expose().split_once('.')?;
    let target = String::from_utf8(URL_SAFE_NO_PAD.decode(target).ok()?).ok()?;
    target.parse().ok().filter(|_| tenant.is_none_or(|tenant| tenant.as_str() == of))
}

#[cfg(test)]
mod tests {
    use axum::http::header::COOKIE as SENT;
    use proptest::prelude::*;

    use super::*;

    fn sent_back(target: &str) -> Option<String> {
        let rules = CookieRules::from_config(&crate::server::testing::config_with(&[]));
        let (acme, local) = (Slug::parse("acme").unwrap(), Slug::parse("local").unwrap());
        let set = keep_return(&rules, &acme, target.parse().ok().as_ref()).unwrap();
        let pair = set.to_str().unwrap().split(';').next().unwrap().to_owned();
        let headers = HeaderMap::from_iter([(SENT, HeaderValue::from_str(&pair).unwrap())]);
        assert_eq!(kept_return(&rules, &headers, Some(&local)), None);
        kept_return(&rules, &headers, Some(&acme)).map(|target| target.to_string())
    }

    #[test]
    fn a_long_address_is_forgotten() {
        let long = format!("/{}", "a".repeat(LONGEST));
        assert_eq!(sent_back(&long[..LONGEST]).as_deref(), Some(&long[..LONGEST]));
        assert_eq!(sent_back(&long), None);
    }

    proptest! {
        #[test]
        fn an_address_comes_back_as_it_was(target in "/[a-z;,=%25&]{0,20}([?][a-z/;,=&]{0,20})?") {
            prop_assert_eq!(sent_back(&target), target.parse::<ReturnTo>().ok().map(|target| target.to_string()));
        }

        #[test]
        fn any_cookie_is_read_or_ignored(value in "[!-~]{0,40}") {
            let rules = CookieRules::from_config(&crate::server::testing::config_with(&[]));
            let cookie = HeaderValue::from_str(&format!("{COOKIE}={value}")).unwrap();
            if let Some(target) = kept_return(&rules, &HeaderMap::from_iter([(SENT, cookie)]), None) {
                prop_assert!(target.as_str().starts_with('/'));
            }
        }
    }
}
