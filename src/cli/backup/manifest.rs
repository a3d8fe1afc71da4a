//! What an archive says that it contains. Later releases must read it, so a new field needs a default.

use std::collections::BTreeMap;
use std::fmt;

use hellojohn_control::{Slug, Timestamp};
use hellojohn_store::StoreError;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::databases::TenantDsns;
use crate::cli::error::CommandError;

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

/// Why a part was not written.
pub(super) enum PartFailure {
    /// Its database or bucket has failed. The other parts may work.
    Source(CommandError),
    Archive(CommandError),
}

impl BackupManifest {
    pub(super) fn is_complete(&self) -> bool {
        self.missing.is_empty() && self.lacks.is_empty()
    }

    pub(super) fn check_complete(&self) -> Result<(), CommandError> {
        let users = (!self.missing.is_empty()).then(|| format!("the users of {}", joined(&self.missing)));
        let lacking: Vec<String> =
            users.into_iter().chain(self.lacks.iter().map(ToString::to_string)).collect();
        if lacking.is_empty() {
            Ok(())
        } else {
            Err(CommandError::failed(format!("the archive lacks {}", lacking.join("; "))))
        }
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

    /// The dump of this part, with its number.
    pub(super) fn dump_of(&self, part: &BackupPart) -> Result<(usize, &DumpedDatabase), CommandError> {
        let found = self.databases.iter().enumerate().find(|(_, database)| database.parts().contains(part));
        found.ok_or_else(|| {
            CommandError::usage(format!("the archive has no dump of {part}"))
                .remedy("'hellojohn backup verify' lists the parts of an archive")
        })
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
        let users = user_count(users.values().sum());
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

    /// Refuses a misspelt `--skip`, which would skip nothing.
    pub(super) fn check_known(skipped: &[Self], dsns: &TenantDsns) -> Result<(), CommandError> {
        match skipped.iter().filter_map(Self::tenant).find(|slug| !dsns.tenants().any(|known| known == *slug))
        {
            Some(slug) => Err(CommandError::usage(format!(
                "--skip {slug}: no tenant of this name has its own database"
            ))
            .remedy("name such a tenant, _global or _pictures")),
            None => Ok(()),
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

impl From<StoreError> for PartFailure {
    fn from(error: StoreError) -> Self {
        Self::Source(error.into())
    }
}

impl From<CommandError> for PartFailure {
    fn from(error: CommandError) -> Self {
        Self::Archive(error)
    }
}

pub(super) fn joined(tenants: &[Slug]) -> String {
    tenants.iter().map(Slug::as_str).collect::<Vec<_>>().join(", ")
}

pub(super) fn user_count(users: u64) -> String {
    if users == 1 { "1 user".to_owned() } else { format!("{users} users") }
}
