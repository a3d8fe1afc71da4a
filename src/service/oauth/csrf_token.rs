//! CSRF tokens of our forms. A token is bound to a cookie of the browser and valid for an hour. It is signed and
//! not stored, so every node accepts it.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::runtime::rng;

use super::OAuthService;

/// How long a form is valid.
const LIFE_MILLIS: i64 = 60 * 60 * 1000;

impl OAuthService {
    /// The token for a form in the browser that has this cookie. `matter` is what the form decides on, if no field
    /// says it.
    pub fn csrf_token(&self, cookie: &SecretString, matter: &str) -> String {
        self.0.marker.sign(self.0.clock.now(), &signed_text(cookie, matter))
    }

    /// Whether a token was made for this cookie and this matter within the last hour.
    pub fn is_csrf_token(&self, token: &str, cookie: &SecretString, matter: &str) -> bool {
        let made = self.0.marker.verify(token, &signed_text(cookie, matter));
        let age = made.map(|made| self.0.clock.now().millis().saturating_sub(made.millis()));
        age.is_some_and(|age| (0..=LIFE_MILLIS).contains(&age))
    }

    /// A new cookie for a browser without one.
    pub fn new_form_cookie(&self) -> SecretString {
        SecretString::from(URL_SAFE_NO_PAD.encode(rng::bytes::<24>(self.0.rng.as_ref())))
    }
}

/// No slug begins with a slash, so a mark of an authorization request is never valid for a form. Without a matter
/// the text is the same as in older releases, whose nodes may serve the same browser.
fn signed_text(cookie: &SecretString, matter: &str) -> Vec<u8> {
    let form = [b"/form\n", cookie.expose().as_bytes()].concat();
    if matter.is_empty() { form } else { [&form, b"\n".as_slice(), matter.as_bytes()].concat() }
}
