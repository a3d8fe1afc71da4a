//! Reads a user's groups, with one search for each level of nesting.
//!
//! Active Directory has two shortcuts, and neither fits. Its rule for chains takes seconds in a large domain. `tokenGroups`
//! lacks distribution groups, and the groups that are reached through them.

use std::collections::BTreeSet;

use hellojohn_domain::sources::distinguished_name::DistinguishedName;
use ldap3::SearchEntry;

use super::connection::{DirectoryConnection, MAX_ENTRIES};
use super::entry::first_text;
use super::{DirectoryError, DirectoryResult, DirectoryUser, filter};

/// Deepest nesting of groups.
const MAX_DEPTH: usize = 16;

impl DirectoryConnection<'_> {
    /// A part of the groups would take roles away, so too many are an error.
    pub(super) async fn add_groups(&mut self, user: &mut DirectoryUser) -> DirectoryResult<()> {
        let settings = &self.access.settings;
        if settings.group_roles.is_empty() {
            return Ok(());
        }
        let base = filter::base(settings, settings.group_search_base.as_ref());
        let groups = match self.wider_base(user, &base) {
            None => self.nested_groups(&base, user).await?,
            Some(wider) => {
                let all = self.nested_groups(&wider, user).await?;
                let members: Vec<_> =
                    all.into_iter().map(|group| group.dn).chain([user.dn.clone()]).collect();
                self.groups_with(&base, user, &members).await?
            }
        };
        for group in groups {
            // The name of a group must not pass for the DN of another.
            user.groups.extend(first_text(&group, "cn").filter(|name| !name.contains('=')));
            user.groups.push(group.dn);
        }
        Ok(())
    }

    /// In Active Directory, a chain also counts if it leads through groups outside the base.
    fn wider_base(&self, user: &DirectoryUser, base: &str) -> Option<String> {
        let settings = &self.access.settings;
        if !user.is_of_active_directory() || settings.group_search_filter.is_some() {
            return None;
        }
        // AD LDS has neither primary groups nor a domain.
        let domain =
            user.primary_group.as_ref().and_then(|_| DistinguishedName::parse(&settings.base_dn)?.domain());
        let wider = domain.unwrap_or_else(|| settings.base_dn.clone());
        (DistinguishedName::parse(&wider) != DistinguishedName::parse(base)).then_some(wider)
    }

    async fn nested_groups(&mut self, base: &str, user: &DirectoryUser) -> DirectoryResult<Vec<SearchEntry>> {
        let (mut members, mut seen, mut groups) = (vec![user.dn.clone()], BTreeSet::new(), Vec::new());
        for _ in 0..=MAX_DEPTH {
            let mut found = self.groups_with(base, user, &members).await?;
            found.retain(|group| seen.insert(group.dn.clone()));
            if found.is_empty() {
                return Ok(groups);
            }
            if seen.len() > MAX_ENTRIES {
                return Err(too_many());
            }
            members = found.iter().map(|group| group.dn.clone()).collect();
            groups.append(&mut found);
        }
        Err(DirectoryError::Unusable(format!("groups are nested deeper than {MAX_DEPTH}")))
    }

    /// The groups that have one of these direct members.
    async fn groups_with(
        &mut self,
        base: &str,
        user: &DirectoryUser,
        members: &[String],
    ) -> DirectoryResult<Vec<SearchEntry>> {
        let (settings, name) = (&self.access.settings, user.login_name.as_ref().unwrap_or(&user.dn));
        let listing = filter::groups_with(settings, members, name, user.is_of_active_directory())
            .ok_or_else(too_many)?;
        let filter = match &user.primary_group {
            // An administrator's filter may leave groups out on purpose.
            Some(primary) if settings.group_search_filter.is_none() && members.contains(&user.dn) => {
                format!("(|{listing}{primary})")
            }
            _ => listing,
        };
        self.search(base, &filter, vec!["cn".to_owned()]).await
    }
}

fn too_many() -> DirectoryError {
    let why = "the user's groups are too many or too long; narrow groupSearchBase and groupSearchFilter";
    DirectoryError::Unusable(why.to_owned())
}
