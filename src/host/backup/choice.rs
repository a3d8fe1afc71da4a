//! Which archive of a folder a command takes, if the operator names none.

use std::time::Duration;

use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::CommandError;
use hellojohn_config::Config;
use hellojohn_control::Timestamp;

use super::archive::summarize_archive;
use super::folder::BackupFolder;
use super::manifest::BackupManifest;

/// The clocks of two healthy machines differ by less.
const CLOCK_SKEW: Duration = Duration::from_secs(3600);

#[derive(Clone, Copy, PartialEq)]
pub(super) enum ArchiveChoice {
    Newest,
    /// Nodes that lost their disks form a cluster without tenants, and a trial lacks some databases. Their archives must
    /// not hide the good ones.
    NewestWorthRestoring,
}

impl ArchiveChoice {
    pub(super) async fn name_in(
        self,
        folder: &BackupFolder,
        config: &Config,
        context: &mut CommandContext<'_>,
    ) -> Result<String, CommandError> {
        let (made_at, newest) = folder.newest().await?;
        if made_at > context.clock.now().plus(CLOCK_SKEW) {
            context.terminal.note(&format!(
                "warning: {} is dated in the future, so another archive may be newer; check the clocks, or name one",
                folder.place_of(&newest)
            ));
        }
        let (manifest, state) = match summarize_archive(folder, &newest, config).await {
            Ok(summary) => summary,
            Err(error) => return Err(name_readable_archive(error, folder, &newest, made_at, config).await),
        };
        if self == Self::Newest {
            return Ok(newest);
        }
        if state.tenants > 0 && manifest.is_complete() {
            Box::pin(check_hides_no_users(folder, &newest, &manifest, config)).await?;
            return Ok(newest);
        }
        for name in folder.older_archives(made_at).await? {
            let Ok((older_manifest, older)) = summarize_archive(folder, &name, config).await else {
                continue;
            };
            if older.tenants == 0 || state.tenants > 0 && !older_manifest.is_complete() {
                continue;
            }
            // The same cluster was whole before, so its newest archive has the latest changes.
            if older.cluster_id == state.cluster_id {
                break;
            }
            let place = folder.place_of(&name);
            if state.tenants > 0 {
                let newest = folder.place_of(&newest);
                return Err(CommandError::usage(format!(
                    "{newest} is of a cluster that has made no complete archive, and may be a trial"
                ))
                .remedy(format!(
                    "name that archive, or the newest complete one of another cluster: {place}"
                )));
            }
            context.terminal.note(&format!(
                "taking {place}, because the newer archives are of a cluster without tenants"
            ));
            return Ok(name);
        }
        Ok(newest)
    }
}

/// After a loss, a pipeline can create the tenants again in an empty cluster. Its archive must not hide the one with their users.
async fn check_hides_no_users(
    folder: &BackupFolder,
    newest: &str,
    manifest: &BackupManifest,
    config: &Config,
) -> Result<(), CommandError> {
    let users = manifest.users();
    if manifest.accepts_fewer_users || users.is_empty() || users.values().any(|count| *count > 0) {
        return Ok(());
    }
    for name in folder.older_archives(manifest.made_at).await? {
        let Ok((older, _)) = summarize_archive(folder, &name, config).await else { continue };
        if older.users().into_iter().any(|(slug, count)| count > 0 && users.contains_key(slug)) {
            let (newest, place) = (folder.place_of(newest), folder.place_of(&name));
            return Err(CommandError::usage(format!("{newest} has no users, and its tenants had some"))
                .remedy(format!("name that archive, or the newest one with their users: {place}")));
        }
        if older.accepts_fewer_users {
            break;
        }
    }
    Ok(())
}

/// The command takes no older archive by itself, because its own master keys may be the outdated ones.
async fn name_readable_archive(
    error: CommandError,
    folder: &BackupFolder,
    newest: &str,
    made_at: Timestamp,
    config: &Config,
) -> CommandError {
    let error = error.while_doing(format_args!("reading {}", folder.place_of(newest)));
    for name in folder.older_archives(made_at).await.unwrap_or_default() {
        if summarize_archive(folder, &name, config).await.is_ok() {
            let place = folder.place_of(&name);
            return error.remedy(format!(
                "check the master keys; if that archive is damaged or another cluster's, name the newest one that opens: {place}"
            ));
        }
    }
    error
}
