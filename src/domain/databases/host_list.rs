//! URLs with several hosts, as libpq writes them: `postgres://user@db1:5432,db2:5432/database`.

/// The URL with its first host only, which RFC 3986 can read, and the other hosts.
pub fn split(url: &str) -> (String, Vec<&str>) {
    let Some((scheme, rest)) = url.split_once("://") else { return (url.to_owned(), Vec::new()) };
    let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let (user, hosts) = authority.split_at(authority.rfind('@').map_or(0, |at| at + 1));
    let mut hosts = hosts.split(',');
    let first = hosts.next().unwrap_or_default();
    ([scheme, "://", user, first, path].concat(), hosts.collect())
}

/// The reverse of [`split`].
pub fn join(url: &str, others: &[&str]) -> String {
    let start = url.find("://").map_or(0, |at| at + 3);
    let end = url[start..].find(['/', '?', '#']).map_or(url.len(), |at| start + at);
    let (head, path) = url.split_at(end);
    let others: String = others.iter().flat_map(|host| [",", host]).collect();
    [head, &others, path].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commas_count_between_hosts_only() {
        let url = "postgres://u:a,b@db1:1,[::1]:2,db3/c,d?e=f,g";
        let (first, others) = split(url);
        assert_eq!(
            (first.as_str(), &others[..]),
            ("postgres://u:a,b@db1:1/c,d?e=f,g", &["[::1]:2", "db3"][..])
        );
        assert_eq!(join(&first, &others), url);
    }
}
