//! Read and edit one's own account.

use hellojohn_api::operations::me::ProfilePatch;
use hellojohn_control::documents::{Patch, Tenant};
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::runtime::clock::Clock;
use hellojohn_store::{
    UnitOfWork, {self as store},
};
use serde_json::{Map, Value};

use super::{OwnAccountService, event};
use crate::accounts::attributes::{WritableAttributes, shown_declaration};
use crate::accounts::fields::FieldErrors;
use crate::audit::{AccountAction, AuditChanges, Requester};
use crate::login::BUSY_RETRY;
use crate::pictures::picture_id;
use crate::tokens::authenticator::token_user_of;
use crate::user_store::UserStores;
use crate::{Code, Error, Principal, Result};

/// The scope that lets an application read the profile.
const PROFILE_SCOPE: &str = "profile:read";
/// Attempts of an edit when others change the account at the same time.
const ATTEMPTS: usize = 3;

impl OwnAccountService {
    /// The account of a token, for its owner or for an application with the right scope.
    ///
    /// # Errors
    /// `insufficient_scope`; `invalid_token` if the account was deleted; `storage_unavailable`.
    pub async fn read_own_account(&self, principal: &Principal) -> Result<User> {
        if principal.acts_as_owner() {
            self.read_account_of(principal).await
        } else {
            self.read_profile(principal).await
        }
    }

    async fn read_account_of(&self, principal: &Principal) -> Result<User> {
        let token_user = token_user_of(principal)?;
        let entry = self.0.plane.view().tenant(&token_user.tenant).cloned().ok_or(Code::InvalidToken)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let user = work.users().find_by_id(token_user.user).await?;
        work.commit().await?;
        user.ok_or_else(|| Code::InvalidToken.into())
    }

    /// The account of a token, for an application with the right scope.
    ///
    /// # Errors
    /// `insufficient_scope`, and those of [`Self::me`].
    pub async fn read_profile(&self, principal: &Principal) -> Result<User> {
        if !principal.scopes.iter().any(|scope| scope == PROFILE_SCOPE) {
            return Err(Error::insufficient_scope(PROFILE_SCOPE));
        }
        self.read_account_of(principal).await
    }

    /// The attributes of the token's account that its user may see.
    ///
    /// # Errors
    /// `invalid_token` if the tenant was deleted.
    pub fn shown_attributes(&self, principal: &Principal, user: &User) -> Result<Map<String, Value>> {
        let (token_user, view) = (token_user_of(principal)?, self.0.plane.view());
        let tenant = &view.tenant(&token_user.tenant).ok_or(Code::InvalidToken)?.tenant;
        let mut shown = user.custom.clone();
        shown.retain(|name, _| shown_declaration(tenant, name).is_some());
        Ok(shown)
    }

    /// The attributes that a form may offer to the user.
    ///
    /// # Errors
    /// `storage_unavailable`.
    pub async fn writable_attributes(&self, tenant: &Tenant, user: &User) -> Result<WritableAttributes> {
        let declared = WritableAttributes::of_new_user(tenant);
        if !declared.depends_on_links(tenant) {
            return Ok(declared);
        }
        let mut work = self.0.stores.read(tenant).await?;
        let writable = Box::pin(WritableAttributes::of_user(&mut work, tenant, user)).await?;
        work.commit().await?;
        Ok(writable)
    }

    /// Edits the account and returns it.
    ///
    /// # Errors
    /// `validation_failed` with all errors; `invalid_token` if the account was deleted; `storage_unavailable`.
    pub async fn edit_profile(
        &self,
        requester: &Requester,
        principal: &Principal,
        patch: ProfilePatch,
    ) -> Result<User> {
        let mut findings = FieldErrors::default();
        let patch = check_profile(patch, &mut findings);
        let token_user = token_user_of(principal)?;
        let view = self.0.plane.view();
        let tenant = &view.tenant(&token_user.tenant).ok_or(Code::InvalidToken)?.tenant;
        let mut work = self.0.stores.begin(tenant).await?;
        // With the lock, no source links the account between the check and the write.
        let mut user = work.users().find_for_update(token_user.user).await?.ok_or(Code::InvalidToken)?;
        let before = Box::new(user.clone());
        if !patch.custom.is_empty() {
            let writable = Box::pin(WritableAttributes::of_user(&mut work, tenant, &user)).await?;
            writable.merge(tenant, &mut user.custom, &patch.custom, &mut findings);
        }
        findings.into_result()?;
        patch.apply(&mut user);
        store_account(&mut work, self.0.clock.as_ref(), &mut user, &before).await?;
        let event = event(requester, AccountAction::EditProfile, &token_user, principal);
        self.0.stores.commit_with_audit(work, &[event]).await?;
        Ok(user)
    }
}

/// Reads the account, applies a change and writes it. Starts again if somebody else changed it meanwhile. `apply` may refuse.
/// Returns `None` if there is no such account. Takes effect when the unit of work is committed.
pub(crate) async fn update_account(
    stores: &UserStores,
    clock: &dyn Clock,
    tenant: &Tenant,
    id: UserId,
    apply: impl Fn(&mut User) -> Result<()>,
) -> Result<(UnitOfWork, Option<User>)> {
    for _ in 0..ATTEMPTS {
        let mut work = stores.begin(tenant).await?;
        let found = work.users().find_by_id(id).await?;
        let Some(mut user) = found else { return Ok((work, None)) };
        let before = Box::new(user.clone());
        apply(&mut user)?;
        match store_account(&mut work, clock, &mut user, &before).await {
            Ok(()) => return Ok((work, Some(user))),
            Err(store::StoreError::Conflict(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Err(Error::busy(BUSY_RETRY).context("the account keeps being changed"))
}

/// Writes the account, and deletes an uploaded picture that it no longer has.
pub(crate) async fn store_account(
    work: &mut UnitOfWork,
    clock: &dyn Clock,
    user: &mut User,
    before: &User,
) -> std::result::Result<(), store::StoreError> {
    user.updated_at = work.users().update(user, clock.now()).await?;
    work.audit().note_changes(user.id.to_string(), AuditChanges::of_profile(before, user))?;
    let uploaded = before.picture.as_deref().and_then(picture_id);
    if uploaded.is_some() && uploaded != user.picture.as_deref().and_then(picture_id) {
        work.delete_picture_of(user.id).await?;
    }
    Ok(())
}

/// Checks the values and normalises them, except those of `custom`.
pub(crate) fn check_profile(patch: ProfilePatch, findings: &mut FieldErrors) -> ProfilePatch {
    ProfilePatch {
        given_name: check_patch(patch.given_name, |text| findings.name("given_name", Some(text))),
        family_name: check_patch(patch.family_name, |text| findings.name("family_name", Some(text))),
        picture: check_patch(patch.picture, |text| findings.picture(text)),
        locale: check_patch(patch.locale, |text| findings.locale(text)),
        custom: patch.custom,
    }
}

/// Checks a value. An empty one clears the field.
fn check_patch(patch: Patch<String>, mut check: impl FnMut(&str) -> Option<String>) -> Patch<String> {
    match patch {
        Patch::Set(text) => check(&text).map_or(Patch::Clear, Patch::Set),
        other => other,
    }
}
