//! The `claims` parameter (OpenID Connect Core §5.5), as far as it restricts the login.
//!
//! Scopes decide which claims a client gets, so requests for single claims are ignored, which §5.5 allows. Values
//! of `acr` and `sub` are conditions on the login (§3.1.2.2, §5.5.1.1) and must not be ignored: the client does not
//! want anybody else.

use serde::Deserialize;
use serde_json::Value;

use super::request::invalid_parameter;
use crate::Result;

/// Conditions on the login.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct LoginConditions {
    /// Accepted authentication levels.
    pub(crate) acr: Vec<String>,
    /// Whether `acr` is essential: a login below the level is refused.
    pub(super) essential: bool,
    /// The `sub` of the user who must log in.
    pub(crate) sub: Option<String>,
}

#[derive(Deserialize)]
struct ClaimsParameter {
    id_token: Option<IdTokenClaims>,
}

#[derive(Deserialize)]
struct IdTokenClaims {
    acr: Option<ClaimRequest>,
    sub: Option<ClaimRequest>,
}

#[derive(Deserialize)]
struct ClaimRequest {
    #[serde(default)]
    essential: bool,
    value: Option<Value>,
    #[serde(default)]
    values: Vec<Value>,
}

impl ClaimRequest {
    /// The requested values as texts.
    fn texts(self) -> impl Iterator<Item = String> {
        let all = self.value.into_iter().chain(self.values);
        all.map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned))
    }
}

/// Parses the parameter.
///
/// # Errors
/// `invalid_parameter` if it is malformed, because a condition could be missed.
pub(super) fn parse_login_conditions(text: &str) -> Result<LoginConditions> {
    let requests: ClaimsParameter = serde_json::from_str(text)
        .map_err(|_| invalid_parameter("claims is no JSON object as in OpenID Connect Core, section 5.5"))?;
    let Some(IdTokenClaims { acr, sub }) = requests.id_token else { return Ok(LoginConditions::default()) };
    Ok(LoginConditions {
        essential: acr.as_ref().is_some_and(|acr| acr.essential),
        acr: acr.into_iter().flat_map(ClaimRequest::texts).collect(),
        sub: sub.and_then(|sub| sub.texts().next()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_conditions_on_the_login_are_read() {
        let read = |text| parse_login_conditions(text).unwrap();
        let nothing = [
            "{}",
            r#"{"id_token":null}"#,
            r#"{"userinfo":{"email":{"essential":true}},"id_token":{"auth_time":{"essential":true},"acr":null}}"#,
        ];
        for text in nothing {
            assert_eq!(read(text), LoginConditions::default(), "{text}");
        }
        let asked =
            read(r#"{"id_token":{"acr":{"essential":true,"values":["loa:2","x"]},"sub":{"value":"u"}}}"#);
        let acr = vec!["loa:2".to_owned(), "x".to_owned()];
        assert_eq!(asked, LoginConditions { acr, essential: true, sub: Some("u".to_owned()) });
        assert_eq!(read(r#"{"id_token":{"acr":{"value":2}}}"#).acr, ["2"]);
        for text in [
            "",
            "[]",
            "x",
            r#"{"id_token":7}"#,
            r#"{"id_token":{"acr":"loa:2"}}"#,
            r#"{"id_token":{},"id_token":{}}"#,
        ] {
            assert!(parse_login_conditions(text).is_err(), "{text}");
        }
    }
}
