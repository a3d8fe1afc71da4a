//! Variables that did something in the systems which hellojohn replaces, and do nothing here.

/// What to do instead of setting the variable `name`, if it is such a one.
pub(super) fn advice(name: &str) -> Option<&'static str> {
    Some(match name {
        "JWT_SECRET" | "JWT_KEY" | "JWT_PUBLIC_KEY_PATH" => {
            "hellojohn makes its signing keys itself, and seals them with SIGNING_MASTER_KEY"
        }
        "JWT_PRIVATE_KEY_PATH" => {
            "hellojohn makes its signing keys itself; to keep this key, run `hellojohn keys import`"
        }
        "LDAP_PASSWORD" => "set bindPassword in settings.directories of a tenant: docs/login/ldap.md",
        "DB_URL" => "set STORAGE_DSN",
        "SMTP_CONFIG" => "set SMTP_HOST, SMTP_PORT, SMTP_USERNAME, SMTP_PASSWORD and SMTP_FROM",
        "CACHE_MEMORY_DEFAULT_TTL" => "the cache holds rate limits only, which end with RATE_WINDOW",
        _ if name.starts_with("OAUTH_") => "set GOOGLE_*, or settings.socialProviders of a tenant",
        _ if name.starts_with("SAML_") => {
            "set settings.socialProviders of a tenant, or saml of a client: docs/login/saml.md"
        }
        _ if name.starts_with("TWILIO_") => "set settings.sms of a tenant: docs/login/codes.md",
        _ => return None,
    })
}
