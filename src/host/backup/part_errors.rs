//! The errors for a part of an archive that has failed, is missing or is unknown.

use hellojohn_cli::error::CommandError;
use hellojohn_store::StoreError;

use super::databases::TenantDsns;
use super::manifest::{BackupManifest, BackupPart, DumpedDatabase, joined};
use crate::error::store_failure;

/// Why a part was not written.
pub(super) enum PartFailure {
    /// Its database or bucket has failed. The other parts may work.
    Source(CommandError),
    Archive(CommandError),
}

impl From<StoreError> for PartFailure {
    fn from(error: StoreError) -> Self {
        Self::Source(store_failure(&error))
    }
}

impl From<CommandError> for PartFailure {
    fn from(error: CommandError) -> Self {
        Self::Archive(error)
    }
}

impl BackupManifest {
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

    /// The dump of this part, with its number.
    pub(super) fn dump_of(&self, part: &BackupPart) -> Result<(usize, &DumpedDatabase), CommandError> {
        let found = self.databases.iter().enumerate().find(|(_, database)| database.parts().contains(part));
        found.ok_or_else(|| {
            CommandError::usage(format!("the archive has no dump of {part}"))
                .remedy("'hellojohn backup verify' lists the parts of an archive")
        })
    }
}

impl BackupPart {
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
}
