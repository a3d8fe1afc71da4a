//! Addresses of this server in `Location` headers and on pages. They are relative, because a proxy may serve this
//! server below a path of its own, such as `https://www.example.com/auth`, and take that path away.

/// The relative reference (RFC 3986 §4.2) that leads from the path of a request to `target`, a path of this server
/// with an optional query.
pub(crate) fn relative_address(from: &str, target: &str) -> String {
    let (path, query) = target.split_at(target.find('?').unwrap_or(target.len()));
    let (here, _) = from.rsplit_once('/').unwrap_or_default();
    let (there, page) = path.rsplit_once('/').unwrap_or_default();
    let common = here.split('/').zip(there.split('/')).take_while(|(here, there)| here == there).count();
    let up = "../".repeat(here.split('/').count() - common);
    let down: String = there.split('/').skip(common).flat_map(|directory| [directory, "/"]).collect();
    // Browsers would read `a:b` as the scheme `a`, and nothing as the present page.
    let first = down.split('/').next().filter(|first| !first.is_empty()).unwrap_or(page);
    let start = if up.is_empty() && (first.is_empty() || first.contains(':')) { "./" } else { "" };
    format!("{start}{up}{down}{page}{query}")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use url::Url;

    use super::*;

    #[test]
    fn an_address_is_as_short_as_it_can_be() {
        for (from, target, expected) in [
            ("/login", "/account?tenant_id=acme", "account?tenant_id=acme"),
            ("/", "/account", "account"),
            ("/login", "/", "./"),
            ("/oauth2/authorize", "/login?return_to=/a/b", "../login?return_to=/a/b"),
            ("/t/acme/account/apps", "/t/acme/login", "../login"),
            ("/t/acme", "/t/acme/account", "acme/account"),
            ("/t/acme/login", "/oauth2/authorize", "../../oauth2/authorize"),
            ("/v1/auth/social/google/callback", "/mfa", "../../../../mfa"),
            ("/login", "/javascript:alert(1)", "./javascript:alert(1)"),
        ] {
            assert_eq!(relative_address(from, target), expected, "{from} {target}");
        }
    }

    proptest! {
        /// At the root of a host and below a path, a browser gets to the target.
        #[test]
        fn a_browser_gets_there(
            from in "(/[ab:]{3}){0,3}/([ab:]{3})?",
            target in "(/[ab:]{3}){0,3}/([ab:]{3})?([?][ab/:?]{0,4})?",
        ) {
            for base in ["https://id.example", "https://www.example.com/auth", "https://www.example.com/a/b"] {
                let here = Url::parse(&format!("{base}{from}")).unwrap();
                let there = here.join(&relative_address(&from, &target)).unwrap();
                prop_assert_eq!(there.as_str(), format!("{base}{target}"));
            }
        }
    }
}
