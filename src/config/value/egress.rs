//! The egress proxy's URL, and the servers that a node calls without it.

use std::net::IpAddr;

use ::url::Url;

use super::net::{Host, HostPort, Network};
use super::{Invalid, each, quoted};
use crate::setting::RawValue;

/// Reads `http://host:port` or `host:port`. An error never repeats the text, because such URLs often have a password.
pub fn parse_proxy_url(text: &str) -> Result<HostPort, Invalid> {
    const REMEDY: &str = "write a URL such as http://proxy.example.com:3128";
    if text.contains('@') {
        return Err(Invalid::new(
            "contains a user name or password",
            "give them in server.outbound_proxy_username and server.outbound_proxy_password",
        ));
    }
    if !text.contains("://") {
        return HostPort::parse(text).ok_or_else(|| Invalid::new("is not a URL", REMEDY));
    }
    let url = Url::parse(text).map_err(|_| Invalid::new("is not a URL", REMEDY))?;
    if url.scheme() != "http" {
        return Err(Invalid::new("is not an http URL, and a node speaks plain HTTP to its proxy", REMEDY));
    }
    if url.path() != "/" || url.query().is_some() || url.fragment().is_some() {
        return Err(Invalid::new("has a path, query or fragment", REMEDY));
    }
    HostPort::parse(&format!("{}:{}", url.host_str().unwrap_or_default(), url.port().unwrap_or(80)))
        .ok_or_else(|| Invalid::new("has no proper host name or port", REMEDY))
}

pub(crate) fn proxy_url(raw: &RawValue) -> Result<HostPort, Invalid> {
    parse_proxy_url(raw.text()?)
}

/// The user name of Basic authentication, which ends at a colon (RFC 7617 §2).
pub(crate) fn proxy_username(raw: &RawValue) -> Result<String, Invalid> {
    let text = raw.text()?;
    if text.contains(':') {
        return Err(Invalid::new("contains a colon", "give the password in server.outbound_proxy_password"));
    }
    Ok(text.to_owned())
}

/// Servers that a node calls without the egress proxy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DirectTarget {
    /// The IP addresses of a network.
    Network(Network),
    /// A name in lower case, and all names below it.
    Domain(String),
}

impl DirectTarget {
    /// A network, an IP address or a domain. As in `NO_PROXY`, a domain may begin with `.` or `*.`.
    pub fn parse(text: &str) -> Option<Self> {
        if let Some(network) = Network::parse(text) {
            return Some(Self::Network(network));
        }
        let domain = text.strip_prefix("*.").or_else(|| text.strip_prefix('.')).unwrap_or(text);
        match Host::parse(domain.strip_suffix('.').unwrap_or(domain))? {
            Host::Ip(ip) => Network::parse(&ip.to_string()).map(Self::Network),
            Host::Name(name) => Some(Self::Domain(name)),
        }
    }

    /// Whether this is a network with `ip`.
    pub fn covers_ip(&self, ip: IpAddr) -> bool {
        matches!(self, Self::Network(network) if network.contains(ip))
    }

    /// Whether this is a domain with `name`, which is in lower case.
    pub fn covers_name(&self, name: &str) -> bool {
        let Self::Domain(domain) = self else { return false };
        let below = name.trim_end_matches('.').strip_suffix(domain.as_str());
        below.is_some_and(|labels| labels.is_empty() || labels.ends_with('.'))
    }
}

pub(crate) fn direct_targets(raw: &RawValue) -> Result<Vec<DirectTarget>, Invalid> {
    each(raw, |item| {
        DirectTarget::parse(item).ok_or_else(|| {
            Invalid::new(
                format!("{} is not a domain, IP address or network", quoted(item)),
                "write them without a scheme or port, for example corp.example, 10.0.0.0/8",
            )
        })
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::tests::{inputs, loaded, refusal};

    const PROXY: (&str, &str) = ("SERVER_OUTBOUND_PROXY", "http://proxy.example:3128");
    const USERNAME: (&str, &str) = ("SERVER_OUTBOUND_PROXY_USERNAME", "node");
    const PASSWORD: (&str, &str) = ("SERVER_OUTBOUND_PROXY_PASSWORD", "hunter2");

    #[test]
    fn a_proxy_url_is_read_as_operators_write_it() {
        for (text, address) in [
            ("http://proxy.example:3128", "proxy.example:3128"),
            ("HTTP://Proxy.example:3128/", "proxy.example:3128"),
            ("proxy.example:3128", "proxy.example:3128"),
            ("http://proxy", "proxy:80"),
            ("http://[fd00::1]:3128", "[fd00::1]:3128"),
        ] {
            assert_eq!(parse_proxy_url(text).unwrap().to_string(), address);
        }
        for text in
            ["proxy", "https://proxy:3128", "socks5://proxy:1080", "http://proxy/a.pac", "http://proxy:0"]
        {
            assert!(parse_proxy_url(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_password_of_the_proxy_is_never_shown() {
        let whole = loaded(&[PROXY, USERNAME, PASSWORD]);
        let printed: Vec<_> = whole.sources.iter().map(|shown| &shown.value).collect();
        assert!(!format!("{printed:?} {:?}", whole.config.server).contains("hunter2"));
        for (env, remedy) in [
            (vec![("SERVER_OUTBOUND_PROXY", "http://node:hunter2@proxy:3128")], "give them in"),
            (vec![PROXY, ("SERVER_OUTBOUND_PROXY_USERNAME", "node:hunter2")], "give the password in"),
            (vec![PROXY, PASSWORD], "set both"),
        ] {
            let report = refusal(&inputs(&env));
            assert!(report.contains(remedy) && !report.contains("hunter2"), "{report}");
        }
    }

    proptest! {
        #[test]
        fn any_text_is_read_or_refused(text in "(http://)?[a-zA-Z0-9.:/@*\\[\\]é -]{0,30}") {
            if let Ok(address) = parse_proxy_url(&text) {
                prop_assert_eq!(parse_proxy_url(&address.to_string()), Ok(address));
            }
            if let Some(DirectTarget::Domain(name)) = DirectTarget::parse(&text) {
                prop_assert!(DirectTarget::Domain(name.clone()).covers_name(&name));
            }
        }

        #[test]
        fn a_domain_covers_whole_labels(
            domain in "[a-z]{1,8}\\.[a-z]{2,5}",
            label in "[a-z]{1,8}",
            start in "(\\*\\.|\\.)?",
        ) {
            let target = DirectTarget::parse(&format!("{start}{}", domain.to_uppercase())).unwrap();
            let (below, longer) = (format!("{label}.{domain}."), format!("{label}{domain}"));
            prop_assert!(target.covers_name(&domain) && target.covers_name(&below));
            prop_assert!(!target.covers_name(&longer));
        }
    }
}
