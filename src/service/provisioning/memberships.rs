//! Brings the groups of one account to its goal. A group is created, or found by its name, with its first member.
//!
//! Each request changes one member. Some servers limit the changes in a request, and none loses its own members this way.

use std::collections::{BTreeMap, BTreeSet};

use hellojohn_connectors::outbound::ScimCallError;
use hellojohn_domain::provisioning::TrackedAccount;
use hellojohn_domain::provisioning::messages::FoundResource;
use hellojohn_domain::provisioning::profile::MembershipRead;

use super::accounts::{AccountRequests, AttemptResult, StepErrors};

/// The remote id of each group, by its name.
type KnownGroups = BTreeMap<String, String>;

struct SentAddition {
    /// How errors name it.
    step: String,
    /// The remote id, and the name under which it is stored.
    group: String,
    name: String,
}

impl AccountRequests<'_> {
    pub(super) async fn leave_groups(
        &self,
        user: &mut TrackedAccount,
        errors: &mut StepErrors,
    ) -> AttemptResult<()> {
        let Some(id) = user.remote.id.clone().filter(|_| !user.remote.groups.is_empty()) else {
            return Ok(());
        };
        let _turn = self.groups_turn.lock().await;
        let (known, wanted) = (self.read_groups().await?, self.wanted_groups(user));
        let mut surplus = user.remote.groups.clone();
        for (name, group) in &known {
            if wanted.contains(self.present_name(name)) {
                surplus.remove(group);
            }
        }
        // A group that always times out ends each attempt, so those that were not tried yet go first.
        let (untried, tried): (Vec<_>, Vec<_>) = surplus.into_iter().partition(|(_, is_certain)| *is_certain);
        for (group, _) in untried.into_iter().chain(tried) {
            let name = stored_name(&known, &group);
            let left = match name {
                Some(name) => Box::pin(self.leave(user, &id, &group, Some(name))).await,
                None => Box::pin(self.leave_forgotten(user, &id, &group, &wanted)).await,
            };
            errors.note(&format!("leaving the group {}", name.unwrap_or(&group)), left)?;
        }
        Ok(())
    }

    pub(super) async fn join_groups(
        &self,
        user: &mut TrackedAccount,
        errors: &mut StepErrors,
    ) -> AttemptResult<()> {
        let Some(id) = user.remote.id.clone().filter(|_| !user.goal.groups.is_empty()) else { return Ok(()) };
        let mut unproven = self.groups_turn.lock().await;
        let (known, mut sent) = (self.read_groups().await?, Vec::new());
        for name in self.wanted_groups(user) {
            let step = format!("joining the group {name}");
            let group = if let Some(group) = known.get(&name) {
                Some(group.clone())
            } else {
                let set_up = Box::pin(self.set_up_group(&known, &name, errors)).await;
                errors.note(&step, set_up)?
            };
            let Some(group) = group else { continue };
            let name = stored_name(&known, &group).unwrap_or(&name).to_owned();
            if errors.note(&step, Box::pin(self.join(user, &id, &group, &name)).await)? == Some(false) {
                unproven.insert((group.clone(), id.clone()));
                sent.push(SentAddition { step, group, name });
            }
        }
        // The other accounts send their additions before the proof, so that one read of a group serves them all.
        drop(unproven);
        Box::pin(self.prove_additions(user, &id, sent, errors)).await
    }

    /// A group can be large, so the account's own `groups` are read first (RFC 7643 §4.1.2).
    async fn prove_additions(
        &self,
        user: &mut TrackedAccount,
        id: &str,
        sent: Vec<SentAddition>,
        errors: &mut StepErrors,
    ) -> AttemptResult<()> {
        let mut account = FoundResource::unread(id);
        if !sent.is_empty() && self.steps.0.profile.membership_read == MembershipRead::Group {
            account = errors.note("account", self.steps.read_account(id).await)?.unwrap_or(account);
        }
        for SentAddition { step, group, name } in sent {
            let proven = if account.lists("groups", &group) == Some(true) {
                Ok(true)
            } else {
                let mut unproven = self.groups_turn.lock().await;
                Box::pin(self.steps.prove_member(&group, id, &mut unproven)).await.map(|()| true)
            };
            errors.note(&step, Box::pin(self.note_addition(user, &group, &name, proven)).await)?;
        }
        Ok(())
    }

    fn present_name<'a>(&'a self, name: &'a str) -> &'a str {
        self.setup.entry.tenant.present_name(name)
    }

    /// The goal can be older than the rename of a group.
    fn wanted_groups(&self, user: &TrackedAccount) -> BTreeSet<String> {
        user.goal.groups.iter().map(|name| self.present_name(name).to_owned()).collect()
    }

    async fn read_groups(&self) -> AttemptResult<KnownGroups> {
        let (mut work, _) = self.sender.hold().await?;
        Ok(work.provisioned_users().groups(self.sender.client).await?.into_iter().collect())
    }

    /// Returns its remote id. A renamed group keeps it, and with it the rights that the application has given it.
    async fn set_up_group(
        &self,
        known: &KnownGroups,
        name: &str,
        errors: &mut StepErrors,
    ) -> AttemptResult<String> {
        let former = known.iter().find(|(former, _)| self.present_name(former) == name);
        let external_id = self.sender.service.0.stores.random_id();
        let group = match (self.steps.find_group(name).await?, former) {
            (Some(found), _) => found,
            (None, Some((former, group))) => {
                let renamed = Box::pin(self.steps.rename_group(group, name)).await;
                if matches!(renamed, Err(ScimCallError::Missing(_))) {
                    self.forget_if_gone(group, former).await?;
                }
                // The user joins the group also under its former name.
                if errors.note(&format!("renaming the group {former}"), renamed)?.is_none() {
                    return Ok(group.clone());
                }
                group.clone()
            }
            (None, None) => match Box::pin(self.steps.create_group(name, external_id)).await {
                // The filter of some servers finds no group.
                Err(ScimCallError::Taken(why)) => {
                    Box::pin(self.steps.find_group_in_list(name)).await?.ok_or(ScimCallError::Taken(why))?
                }
                created => created?,
            },
        };
        let former = former.filter(|(_, own)| **own == group).map(|(former, _)| former.as_str());
        let (mut work, _) = self.sender.hold().await?;
        work.provisioned_users().save_group(self.sender.client, name, &group, former).await?;
        work.commit().await?;
        Ok(group)
    }

    /// Returns whether the membership is proven already.
    async fn join(
        &self,
        user: &mut TrackedAccount,
        id: &str,
        group: &str,
        name: &str,
    ) -> AttemptResult<bool> {
        let may_be_member = match user.remote.groups.get(group) {
            Some(true) => return Ok(true),
            Some(false) => true,
            None => user.remote.was_found,
        };
        user.remote.groups.insert(group.to_owned(), false);
        self.save(user).await?;
        let is_shown = Box::pin(self.steps.send_member(group, id, may_be_member)).await;
        self.note_addition(user, group, name, is_shown).await
    }

    async fn note_addition(
        &self,
        user: &mut TrackedAccount,
        group: &str,
        name: &str,
        is_shown: Result<bool, ScimCallError>,
    ) -> AttemptResult<bool> {
        if matches!(is_shown, Err(ScimCallError::Missing(_))) {
            self.forget_if_gone(group, name).await?;
        }
        let is_shown = is_shown?;
        user.remote.groups.insert(group.to_owned(), is_shown);
        Ok(is_shown)
    }

    /// `name` is `None` for a group that is forgotten, because the application had lost it.
    async fn leave(
        &self,
        user: &mut TrackedAccount,
        id: &str,
        group: &str,
        name: Option<&str>,
    ) -> AttemptResult<()> {
        user.remote.groups.insert(group.to_owned(), false);
        self.save(user).await?;
        let removed = Box::pin(self.steps.remove_member(group, id)).await;
        let is_gone = match (&removed, name) {
            (Err(ScimCallError::Missing(_)), Some(name)) => self.is_gone(group, name).await?,
            (Err(ScimCallError::Missing(_)), None) => true,
            _ => false,
        };
        if !is_gone {
            removed?;
        }
        user.remote.groups.remove(group);
        Ok(())
    }

    /// Version 0.3 forgot a group at any 404, so it can still be one in which the user stays.
    async fn leave_forgotten(
        &self,
        user: &mut TrackedAccount,
        id: &str,
        group: &str,
        wanted: &BTreeSet<String>,
    ) -> AttemptResult<()> {
        for name in wanted {
            if self.steps.find_group(name).await?.as_deref() == Some(group) {
                return Ok(());
            }
        }
        self.leave(user, id, group, None).await
    }

    /// A rename may have arrived without a response.
    async fn is_gone(&self, group: &str, name: &str) -> Result<bool, ScimCallError> {
        let mut names = vec![name, self.present_name(name)];
        names.dedup();
        Box::pin(self.steps.is_group_gone(group, &names)).await
    }

    /// The next attempt creates a forgotten group again.
    async fn forget_if_gone(&self, group: &str, name: &str) -> AttemptResult<()> {
        if self.is_gone(group, name).await? {
            let (mut work, _) = self.sender.hold().await?;
            work.provisioned_users().forget_group(self.sender.client, group, self.now()).await?;
            work.commit().await?;
        }
        Ok(())
    }
}

fn stored_name<'a>(known: &'a KnownGroups, group: &str) -> Option<&'a str> {
    known.iter().find(|(_, own)| *own == group).map(|(name, _)| name.as_str())
}
