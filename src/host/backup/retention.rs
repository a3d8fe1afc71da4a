//! Applies `BACKUP_KEEP` after a complete backup, without deleting the last copy of anything.
//!
//! A cluster counts and deletes only its own archives. A stray or a trial may share the location, and cannot be told from a successor.

use hellojohn_cli::error::CommandError;
use hellojohn_config::Config;

use super::archive::summarize_archive;
use super::folder::BackupFolder;
use super::manifest::{BackupManifest, BackupPart, DumpedDatabase};

/// A tenant with fewer users may lose half of them in the ordinary way.
const MANY_USERS: u64 = 20;

#[derive(Debug, Default)]
pub(super) struct RetentionRun {
    pub(super) deleted: Vec<String>,
    /// The archives that were due, each with the reason why it stays.
    pub(super) kept: Vec<String>,
    pub(super) has_lost_users: bool,
}

impl RetentionRun {
    pub(super) async fn apply(
        &mut self,
        folder: &BackupFolder,
        new: &BackupManifest,
        cluster_id: Option<String>,
        config: &Config,
    ) -> Result<(), CommandError> {
        let mut due = folder.abandoned_files(new.made_at, &config.backup).await?;
        let older =
            if config.backup.keep > 0 { folder.older_archives(new.made_at).await? } else { Vec::new() };
        let (mut staying, mut is_accepted) = (Vec::new(), new.accepts_fewer_users);
        let mut newer_good_ones = 1;
        for name in older {
            let (is_due, place) = (newer_good_ones >= config.backup.keep, folder.place_of(&name));
            let Ok((old, state)) = Box::pin(summarize_archive(folder, &name, config)).await else {
                self.kept.extend(
                    is_due.then(|| format!("{place}, which is unreadable or needs another master key")),
                );
                continue;
            };
            let last_of = only_copy(&old, &staying.iter().chain([new]).collect::<Vec<_>>());
            let other_cluster = state.cluster_id.filter(|id| Some(id) != cluster_id.as_ref());
            if other_cluster.is_none() && old.is_complete() {
                newer_good_ones += 1;
            }
            let stays_for_good = is_due && (last_of.is_some() || other_cluster.is_some());
            // An archive that stays for good must not stop every later run.
            if let Some(loss) = collapse(&old, new).filter(|_| !is_accepted && !stays_for_good) {
                self.has_lost_users = true;
                return Err(CommandError::failed(format!("{loss} in {place}")).remedy(
                    "restore the users if they were lost; otherwise run the backup with --accept-fewer-users",
                ));
            }
            is_accepted |= old.accepts_fewer_users;
            if is_due {
                let reason = match (last_of, other_cluster) {
                    (Some(part), _) => format!("the last archive with {part}"),
                    (None, Some(id)) => format!("an archive of cluster {id}"),
                    (None, None) => {
                        due.push(name);
                        continue;
                    }
                };
                self.kept.push(format!("{place}, {reason}"));
            }
            staying.push(old);
        }
        for name in due {
            folder.delete(&name).await?;
            self.deleted.push(folder.place_of(&name));
        }
        Ok(())
    }
}

/// Says so if more than half of all users, or of a large tenant's, are gone. Deleted tenants do not count.
fn collapse(old: &BackupManifest, new: &BackupManifest) -> Option<String> {
    let (earlier, mut all_before) = (old.users(), 0);
    for (slug, now) in new.users() {
        let before = earlier.get(slug).copied().unwrap_or(0);
        if before >= MANY_USERS && now * 2 < before {
            return Some(format!("{slug} has {now} users, and had {before}"));
        }
        all_before += before;
    }
    let all_now: u64 = new.users().values().sum();
    let is_uncounted = old.databases.iter().any(|database| database.facts.is_none());
    if is_uncounted && all_now == 0 && !new.users().is_empty() {
        return Some("the tenants have no users, and may have had some".to_owned());
    }
    (all_now * 2 < all_before).then(|| format!("the tenants have {all_now} users, and had {all_before}"))
}

/// A part of `old` that none of the newer archives has.
fn only_copy(old: &BackupManifest, newer: &[&BackupManifest]) -> Option<BackupPart> {
    let others = || newer.iter().flat_map(|manifest| &manifest.databases);
    let has_successor = |database: &DumpedDatabase, part: &BackupPart| {
        others().any(|other| match part.tenant() {
            // A tenant that has moved is in a database with another identity.
            Some(slug) => other.has_tenant(slug),
            None => other.is_global && database.identity().is_none_or(|id| other.identity() == Some(id)),
        })
    };
    let pictures = old.has_pictures && !newer.iter().any(|manifest| manifest.has_pictures);
    let dump = old
        .databases
        .iter()
        .find_map(|database| database.parts().into_iter().find(|part| !has_successor(database, part)));
    dump.or(pictures.then_some(BackupPart::Pictures))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use uuid::Uuid;

    use super::*;

    fn archive(identity: u128, own: &[&str], users: &Value) -> BackupManifest {
        let database = json!({"is_global": own.is_empty(), "tenants": own, "schema": "public", "users": users,
            "identity": Uuid::from_u128(identity), "server_version": 15, "pg_dump_version": 15});
        BackupManifest {
            databases: vec![serde_json::from_value(database).unwrap()],
            ..BackupManifest::default()
        }
    }

    #[test]
    fn the_loss_of_most_users_is_a_collapse_and_the_deletion_of_a_tenant_is_not() {
        let old = archive(1, &[], &json!({"large": 1000, "medium": 20, "small": 3}));
        for (users, is_collapse) in [
            (json!({"large": 600, "medium": 10, "small": 0}), false),
            (json!({"large": 1000, "medium": 9, "small": 3}), true),
            (json!({"small": 3}), false),
            (json!({"small": 1}), true),
        ] {
            assert_eq!(collapse(&old, &archive(1, &[], &users)).is_some(), is_collapse, "{users}");
        }
    }

    #[test]
    fn a_replaced_database_and_that_of_a_deleted_tenant_have_no_successor() {
        let (acme, nobody) = (json!({"acme": 1}), json!({}));
        let (global, own) = (archive(1, &[], &acme), archive(2, &["acme"], &acme));
        assert_eq!(only_copy(&global, &[&archive(1, &[], &nobody)]), None);
        assert_eq!(only_copy(&global, &[&archive(3, &[], &acme)]), Some(BackupPart::Global));
        assert_eq!(only_copy(&own, &[&global]), None, "it has moved");
        assert_eq!(only_copy(&own, &[&archive(1, &[], &nobody)]), BackupPart::parse("acme").ok());
    }
}
