//! Which directory checks the password that goes with a typed name. A password goes to one place only: that of a local
//! account to no directory, and that of one company never to another's.

use hellojohn_control::documents::{Directory, SourceKey, SourceKind, Tenant, source_name};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::values::pasted;

use crate::Result;
use crate::login::LoginService;

/// A directory, and the names to look for there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::login) struct DirectoryRoute {
    pub(in crate::login) directory: String,
    /// The bare name is the last.
    pub(super) names: Vec<String>,
    /// The entry of the account whose email address was typed.
    pub(super) entry_id: Option<String>,
}

impl DirectoryRoute {
    pub(in crate::login) fn name(&self) -> &str {
        self.names.last().map_or("", String::as_str)
    }

    /// What guesses are counted by. Directories ignore case, accents and repeated blanks, and all spellings of a name share it.
    pub(super) fn counter(&self) -> String {
        use unicode_normalization::UnicodeNormalization as _;
        let name: String = self.name().nfkd().filter(|c| c.is_alphanumeric()).collect();
        format!("{} {}", self.directory, name.to_lowercase())
    }
}

impl LoginService {
    /// The route for what was typed as the address; `None` if the password is checked here.
    pub(in crate::login) async fn directory_route(
        &self,
        tenant: &Tenant,
        typed: &str,
    ) -> Result<Option<DirectoryRoute>> {
        if tenant.settings.directories.is_empty() {
            return Ok(None);
        }
        let typed = pasted::trim(typed);
        let Ok(email) = Email::parse(typed) else { return Ok(route_by_domain(tenant, typed)) };
        let mut work = self.0.stores.read(tenant).await?;
        let Some(user) = work.users().find_by_email(&email).await? else {
            return Ok(route_by_domain(tenant, typed));
        };
        let Some(id) = user.directory else { return Ok(None) };
        if !tenant.has_source(SourceKind::Directory, &id) {
            return Ok(route_by_domain(tenant, typed));
        }
        let entry_id = work.directory_entries().of_user(user.id).await?.map(|(_, entry_id)| entry_id);
        let names = [typed.to_owned()].into_iter().chain(user.login_name).collect();
        Ok(Some(DirectoryRoute { directory: source_name(&id).to_owned(), names, entry_id }))
    }
}

/// The route of a name that no account has as its address: to the only directory that it fits.
fn route_by_domain(tenant: &Tenant, typed: &str) -> Option<DirectoryRoute> {
    let only = |keys: Vec<SourceKey>, names: &[&str]| {
        let found = keys.into_iter().flat_map(|key| tenant.settings.directories.find(key));
        let mut fitting = found.filter(|(_, directory)| directory.enabled).map(|(name, _)| name);
        let directory = fitting.next().filter(|first| fitting.all(|other| other == *first))?;
        Some(DirectoryRoute {
            directory: directory.clone(),
            names: names.iter().map(|name| (*name).to_owned()).collect(),
            entry_id: None,
        })
    };
    if let Some((domain, name)) = typed.split_once('\\') {
        let label = SourceKey::FirstLabel(domain.to_ascii_lowercase());
        return only(vec![SourceKey::domain(domain), label], &[name]);
    }
    match typed.rsplit_once('@') {
        Some((name, domain)) => only(vec![SourceKey::domain(domain)], &[typed, name]),
        None => only(vec![SourceKey::BareNames], &[typed]),
    }
}

/// Whether the address lies in a domain of a directory that is switched on.
pub(crate) fn is_of_directory(tenant: &Tenant, email: &Email) -> bool {
    tenant
        .settings
        .directories
        .find(SourceKey::domain_of(email.key()))
        .any(|(_, directory)| directory.enabled)
}

pub(super) fn has_domain(directory: &Directory, domain: &str) -> bool {
    directory.domains.iter().any(|listed| listed.eq_ignore_ascii_case(domain))
}

#[cfg(test)]
mod tests {
    use hellojohn_control::{Slug, Timestamp};

    use super::*;

    #[test]
    fn a_password_goes_to_one_directory_or_none() {
        let mut tenant = Tenant::new(Slug::parse("acme").unwrap(), Timestamp::default());
        for (name, domain, bare_names) in
            [("corp", "corp.example", true), ("shop", "shop.example", false), ("twin", "shop.test", false)]
        {
            let directory =
                Directory { domains: vec![domain.to_owned()], bare_names, ..Directory::default() };
            tenant.settings.directories.insert(name.to_owned(), directory);
        }
        let route = |typed| route_by_domain(&tenant, typed).map(|route| route.counter());
        for typed in ["ada", "CORP\\Ada", "corp.example\\ada", "ada@CORP.example", "ａda"] {
            assert_eq!(route(typed).as_deref(), Some("corp ada"), "{typed}");
        }
        assert_eq!(route("ada@shop.example").as_deref(), Some("shop ada"));
        for typed in ["ada@other.example", "OTHER\\ada", "SHOP\\ada"] {
            assert_eq!(route(typed), None, "{typed}");
        }
    }
}
