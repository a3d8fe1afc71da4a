//! A cookie with one token for each tenant, the newest first, so that a login in one tenant does not replace that in another.
//! The value is the token, or several tokens separated by `~`.

use hellojohn_control::Slug;

use super::opaque_token::{OpaqueToken, TokenKind};
use super::secret::SecretString;

/// Most tokens in a cookie, which browsers limit to 4 KB. The oldest is dropped first.
const MOST: usize = 8;
/// Separates two tokens. No token contains it.
const BETWEEN: char = '~';

/// Tokens of one kind, at most one for each tenant. They may have expired.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CookieTokens(Vec<OpaqueToken>);

impl CookieTokens {
    /// Parses a cookie. Ignores what is not a token of this kind, and a second token of a tenant.
    pub fn parse(kind: TokenKind, text: &str) -> Self {
        let parts = text.split(BETWEEN).take(MOST);
        let tokens = parts.filter_map(|text| OpaqueToken::parse_of(kind, text).ok());
        tokens.fold(Self::default(), |mut held, token| {
            if held.of(token.tenant()).is_none() {
                held.0.push(token);
            }
            held
        })
    }

    /// The token of this tenant.
    pub fn of(&self, tenant: &Slug) -> Option<&OpaqueToken> {
        self.iter().find(|token| token.tenant() == tenant)
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// All of them, the newest first.
    pub fn iter(&self) -> impl Iterator<Item = &OpaqueToken> {
        self.0.iter()
    }

    /// Adds a token, in place of the one of its tenant.
    #[must_use]
    pub fn with(&self, token: &OpaqueToken) -> Self {
        let others = self.iter().filter(|held| held.tenant() != token.tenant());
        Self(std::iter::once(token).chain(others).take(MOST).cloned().collect())
    }

    /// Adds the tokens of tenants that have none here, as the oldest.
    #[must_use]
    pub fn or(&self, older: &Self) -> Self {
        let others = older.iter().filter(|token| self.of(token.tenant()).is_none());
        Self(self.iter().chain(others).take(MOST).cloned().collect())
    }

    /// Splits off the token of this tenant, or all tokens if no tenant is given. Returns them and the rest.
    pub fn split_off(&self, tenant: Option<&Slug>) -> (Self, Self) {
        let is_meant = |token: &OpaqueToken| tenant.is_none_or(|tenant| tenant == token.tenant());
        let (meant, left) = self.0.iter().cloned().partition(is_meant);
        (Self(meant), Self(left))
    }

    /// Removes the token of this tenant.
    #[must_use]
    pub fn without(&self, tenant: &Slug) -> Self {
        Self(self.iter().filter(|held| held.tenant() != tenant).cloned().collect())
    }

    /// The value of the cookie.
    pub fn text(&self) -> SecretString {
        let tokens: Vec<&str> = self.iter().map(OpaqueToken::expose).collect();
        SecretString::from(tokens.join(&BETWEEN.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_domain::runtime::rng::OsRng;

    use super::*;

    fn token(tenant: &str) -> OpaqueToken {
        OpaqueToken::generate_of(TokenKind::Browser, &OsRng, &Slug::parse(tenant).unwrap())
    }

    fn parse(text: &str) -> CookieTokens {
        CookieTokens::parse(TokenKind::Browser, text)
    }

    fn tenants(held: &CookieTokens) -> Vec<&str> {
        held.iter().map(|token| token.tenant().as_str()).collect()
    }

    fn text(held: &CookieTokens) -> String {
        held.text().expose().to_owned()
    }

    #[test]
    fn each_tenant_has_its_own_and_the_newest_comes_first() {
        let (acme, local, again) = (token("acme"), token("local"), token("acme"));
        let none = parse("");
        assert_eq!(none, CookieTokens::default());
        let one = none.with(&acme);
        assert_eq!(text(&one), acme.expose(), "one session is as it always was");
        let two = one.with(&local);
        assert_eq!(parse(&text(&two)), two);
        assert_eq!((tenants(&two), two.of(acme.tenant())), (vec!["local", "acme"], Some(&acme)));
        let anew = two.with(&again);
        assert_eq!((tenants(&anew), anew.of(acme.tenant())), (vec!["acme", "local"], Some(&again)));
        assert_eq!(anew.without(acme.tenant()), CookieTokens::default().with(&local));
        assert_eq!(anew.split_off(Some(acme.tenant())), (none.with(&again), none.with(&local)));
        assert_eq!(one.split_off(Some(local.tenant())), (none.clone(), one.clone()));
        assert_eq!(anew.split_off(None), (anew.clone(), none.clone()));
        assert!(none.is_empty() && !one.is_empty() && one.without(acme.tenant()).is_empty());
    }

    #[test]
    fn what_is_no_such_token_is_passed_over_and_nothing_grows_without_end() {
        let (acme, other) = (token("acme"), token("acme"));
        let refresh = OpaqueToken::generate(&OsRng, acme.tenant());
        let sent = format!("~x~{}~{}~{}~", refresh.expose(), acme.expose(), other.expose());
        assert_eq!(parse(&sent), CookieTokens::default().with(&acme));
        let many = (0..12).fold(CookieTokens::default(), |held, n| held.with(&token(&format!("t{n:062}"))));
        assert_eq!((many.iter().count(), text(&many).len()), (MOST, MOST * 111 + MOST - 1));
        assert_eq!(many.iter().next().unwrap().tenant().as_str(), format!("t{:062}", 11));
        let nine = format!("{}~{}", text(&many), acme.expose());
        assert_eq!(parse(&nine), many);
    }
}
