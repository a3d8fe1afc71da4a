//! What an archive says that it contains. Later releases must read it, so a new field needs a default.

use std::collections::BTreeMap;
use std::fmt;

use hellojohn_control::{Slug, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct BackupManifest {
    pub(super) made_at: Timestamp,
    pub(super) release: String,
    pub(super) key_ids: Vec<String>,
    /// In the order of their parts.
    pub(super) databases: Vec<DumpedDatabase>,
    /// Tenants whose own database has failed or was skipped.
    pub(super) missing: Vec<Slug>,
    /// The other parts that have failed or were skipped.
    #[serde(default)]
    pub(super) lacks: Vec<BackupPart>,
    /// Whether a part with the pictures of a bucket follows the dumps.
    #[serde(default)]
    pub(super) has_pictures: bool,
    /// The operator has said that it may have far fewer users than older archives.
    #[serde(default)]
    pub(super) accepts_fewer_users: bool,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DumpedDatabase {
    pub(super) is_global: bool,
    /// The tenants whose `settings.userStore.dsn` leads to it.
    pub(super) tenants: Vec<Slug>,
    pub(super) schema: String,
    /// `None` in an archive of 0.2.0, whose dumps also end without counts.
    #[serde(flatten)]
    pub(super) facts: Option<DumpFacts>,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DumpFacts {
    pub(super) identity: Option<Uuid>,
    pub(super) server_version: u32,
    pub(super) pg_dump_version: u32,
    /// Of each tenant that uses the database, at the start of the backup.
    pub(super) users: BTreeMap<Slug, u64>,
}

/// What can fail, be skipped or be extracted alone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum BackupPart {
    Global,
    Tenant(Slug),
    Pictures,
}

impl BackupManifest {
    pub(super) fn is_complete(&self) -> bool {
        self.missing.is_empty() && self.lacks.is_empty()
    }

    pub(super) fn note_missing(&mut self, part: BackupPart) {
        match part {
            BackupPart::Tenant(slug) => self.missing.push(slug),
            other => self.lacks.push(other),
        }
    }

    pub(super) fn parts(&self) -> Vec<BackupPart> {
        self.databases
            .iter()
            .flat_map(DumpedDatabase::parts)
            .chain(self.has_pictures.then_some(BackupPart::Pictures))
            .collect()
    }

    /// The tenants with their numbers of users, as far as they were counted.
    pub(super) fn users(&self) -> BTreeMap<&Slug, u64> {
        let counted =
            self.databases.iter().flat_map(|database| &database.facts).flat_map(|facts| &facts.users);
        counted.map(|(slug, users)| (slug, *users)).collect()
    }
}

impl DumpedDatabase {
    pub(super) fn label(&self) -> String {
        if self.is_global {
            BackupPart::Global.to_string()
        } else {
            format!("the database of {}", joined(&self.tenants))
        }
    }

    pub(super) fn description(&self) -> String {
        let Some(DumpFacts { identity, server_version, pg_dump_version, users }) = &self.facts else {
            return self.label();
        };
        let identity = identity.map_or_else(|| "no identity yet".to_owned(), |id| format!("identity {id}"));
        let users = user_count(users.values().copied().fold(0, u64::saturating_add));
        format!(
            "{}: {users}, PostgreSQL {server_version}, pg_dump {pg_dump_version}, {identity}",
            self.label()
        )
    }

    pub(super) fn parts(&self) -> Vec<BackupPart> {
        self.is_global
            .then_some(BackupPart::Global)
            .into_iter()
            .chain(self.tenants.iter().cloned().map(BackupPart::Tenant))
            .collect()
    }

    pub(super) fn has_tenant(&self, slug: &Slug) -> bool {
        self.tenants.contains(slug) || self.facts.as_ref().is_some_and(|facts| facts.users.contains_key(slug))
    }

    pub(super) fn identity(&self) -> Option<Uuid> {
        self.facts.as_ref()?.identity
    }
}

impl BackupPart {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        match text {
            "_global" => Ok(Self::Global),
            "_pictures" => Ok(Self::Pictures),
            slug => Slug::parse(slug)
                .map(Self::Tenant)
                .map_err(|_| "write a tenant's slug, _global or _pictures".to_owned()),
        }
    }

    pub(super) fn tenant(&self) -> Option<&Slug> {
        if let Self::Tenant(slug) = self { Some(slug) } else { None }
    }
}

impl fmt::Display for BackupPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Global => f.write_str("the global database"),
            Self::Tenant(slug) => write!(f, "the database of {slug}"),
            Self::Pictures => f.write_str("the pictures"),
        }
    }
}

pub(super) fn joined(tenants: &[Slug]) -> String {
    tenants.iter().map(Slug::as_str).collect::<Vec<_>>().join(", ")
}

pub(super) fn user_count(users: u64) -> String {
    if users == 1 { "1 user".to_owned() } else { format!("{users} users") }
}

#[cfg(test)]
mod tests {
    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;

    use super::*;

    fn slugs() -> impl Strategy<Value = Slug> {
        (0..9_u8).prop_map(|number| Slug::parse(&format!("acme{number}")).unwrap())
    }

    fn dumps() -> impl Strategy<Value = DumpedDatabase> {
        let facts =
            (any::<Option<u128>>(), btree_map(slugs(), any::<u64>(), 0..4)).prop_map(|(identity, users)| {
                DumpFacts {
                    identity: identity.map(Uuid::from_u128),
                    server_version: 15,
                    pg_dump_version: 16,
                    users,
                }
            });
        (any::<bool>(), vec(slugs(), 0..3), any::<String>(), proptest::option::of(facts)).prop_map(
            |(is_global, tenants, schema, facts)| DumpedDatabase { is_global, tenants, schema, facts },
        )
    }

    proptest! {
        #[test]
        fn a_manifest_is_read_as_written_and_refused_when_cut(
            databases in vec(dumps(), 0..3),
            missing in vec(slugs(), 0..3),
            cut in any::<usize>(),
        ) {
            let manifest = BackupManifest { databases, missing, ..BackupManifest::default() };
            let mut bytes = serde_json::to_vec(&manifest).unwrap();
            prop_assert_eq!(serde_json::from_slice::<BackupManifest>(&bytes).unwrap(), manifest);
            bytes.truncate(cut % bytes.len());
            prop_assert!(serde_json::from_slice::<BackupManifest>(&bytes).is_err());
        }

        #[test]
        fn a_dump_with_any_counts_has_a_description(dump in dumps()) {
            prop_assert!(dump.description().starts_with(&dump.label()));
        }
    }
}
