//! Administer the accounts of a tenant. One use case a file.
//!
//! The caller has checked that the administrator may do the task; each use case checks the tenant, and refuses others with
//! `forbidden`. It reads the accounts of that tenant only, so the id of another tenant's account is not found.
//! Every change has an audit event.
//!
//! Roles, organizations and SCIM have their own folders. What they share with this one lies in `accounts`, as do the rules for
//! fields and attributes.
//!
//! It may use `accounts`, `sources`, `roles`, the logins and `own_account`. It never writes to the control plane.

mod access_lists;
mod access_review;
mod allowed_user_search;
mod api_keys;
mod claims_preview;
mod client_access;
mod consents;
mod create;
mod edit;
mod expiry;
mod export;
mod history;
mod impersonations;
mod import;
mod invite;
mod links;
mod mails;
mod passkeys;
mod receipt;
mod recovery_link;
mod search;
mod second_factor;
mod sessions;
mod sources;
pub(crate) mod stats;
mod status;
mod terms;

use std::sync::Arc;

pub use allowed_user_search::{AllowedUserOrder, AllowedUserQuery};
pub use consents::{ConsentKey, ConsentSearch};
use hellojohn_cluster::Sealing;
use hellojohn_control::{ClientId, Slug, TenantEntry};
use hellojohn_crypto::hash_pool::HashPool;
use hellojohn_crypto::subject_key::SubjectHasher;
use hellojohn_domain::accounts::login_name::LoginName;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
pub use import::access::ImportedAccess;
pub use import::{ImportedLine, UserImport};
pub use links::LinkId;
use uuid::Uuid;

use crate::accounts::AccountChanges;
use crate::accounts::lookup::{find_user, lock_user};
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::base::{ServiceBase, deref_to_base};
use crate::delivery::MailWriter;
use crate::factors::SecondFactors;
pub use crate::factors::passkey::PasskeyId;
use crate::login::LoginService;
use crate::pictures::PictureService;
use crate::registration::RegistrationService;
use crate::request::implied_tenant::{client_with_uuid, implied_tenant};
use crate::settings::AccountSettings;
use crate::sources::linker::AccountLinker;
use crate::tokens::TokenIssuer;
use crate::{Code, Error, Principal, Result};

/// The parts of a [`UserService`].
#[derive(Debug)]
pub struct UserServiceParts {
    pub base: ServiceBase,
    pub accounts: AccountChanges,
    /// Mails notices.
    pub login: LoginService,
    /// Knows the login methods that an invitation offers.
    pub registration: RegistrationService,
    /// Knows the second factors of accounts.
    pub factors: SecondFactors,
    /// Removes the login methods that a stranger may have added.
    pub linker: AccountLinker,
    /// Names the master keys under which imported TOTP secrets are encrypted.
    pub sealing: Sealing,
    /// Hashes the keys under which invitations are counted.
    pub hasher: SubjectHasher,
    /// Reads the picture of a user whose data is exported.
    pub pictures: PictureService,
    /// Writes invitations.
    pub mails: MailWriter,
    /// Hashes passwords.
    pub hashes: Arc<HashPool>,
    /// Previews claims, and knows the lifetimes of tokens.
    pub tokens: Arc<TokenIssuer>,
    /// Rules for passwords.
    pub settings: Arc<AccountSettings>,
}

deref_to_base!(UserServiceParts);

/// What administrators do with the accounts of a tenant. Cheap to clone.
#[derive(Debug, Clone)]
pub struct UserService(OpaqueArc<UserServiceParts>);

impl UserService {
    /// A service made of `parts`.
    pub fn new(parts: UserServiceParts) -> Self {
        Self(OpaqueArc::new(parts))
    }

    /// An account.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn read_user(&self, by: &Administrator, tenant: &Slug, id: UserId) -> Result<User> {
        let entry = self.entry(by, tenant)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let user = find_user(&mut work, id).await?;
        work.commit().await?;
        Ok(user)
    }

    /// The account with this username, or with this attribute in its place.
    ///
    /// # Errors
    /// `tenant_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn read_user_by_name(&self, by: &Administrator, tenant: &Slug, typed: &str) -> Result<User> {
        let entry = self.entry(by, tenant)?;
        let not_found = || {
            let detail = format!("the tenant {tenant} has no user with this username; check its spelling");
            Error::new(Code::UserNotFound).detail(detail)
        };
        let name = LoginName::parse(typed).ok_or_else(not_found)?;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let user = work.usernames().find_user(&name).await?;
        work.commit().await?;
        user.ok_or_else(not_found)
    }

    /// Deletes an account with all its data.
    pub async fn delete_user(&self, by: &Administrator, tenant: &Slug, id: UserId) -> Result<()> {
        self.delete_user_of(by, tenant, id, None).await
    }

    /// With an `import`, it deletes only a user whom that has created and who has not logged in. No token has had such
    /// a user's names, so they become free. Outbound SCIM adopts no account by its name alone.
    pub(crate) async fn delete_user_of(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        import: Option<Uuid>,
    ) -> Result<()> {
        let object = id.to_string();
        let event = AdminEvent::of_tenant(by, AdminAction::DeleteUser, tenant).to(&object);
        self.0.stores.audit_refusal(&event, self.try_delete_user(&event, tenant, id, import).await).await
    }

    async fn try_delete_user(
        &self,
        event: &AdminEvent<'_>,
        tenant: &Slug,
        id: UserId,
        import: Option<Uuid>,
    ) -> Result<()> {
        let entry = self.entry(event.by, tenant)?;
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let user = lock_user(&mut work, event.by, id).await?;
        if let Some(import) = import {
            if user.last_login_at.is_some() {
                return Err(Error::invalid_field("import_id", "logged_in", "the user has logged in"));
            }
            if !work.imports().free_usernames(id, import).await? {
                return Err(Code::UserNotFound.into());
            }
        }
        self.0.accounts.prepare_deletion(&mut work, &entry.tenant, &user).await?;
        if !work.users().remove(id).await? {
            return Err(Code::UserNotFound.into());
        }
        self.0.stores.commit_with_audit(work, &[*event]).await
    }

    /// The tenant that a request names, else that of its client, else the caller's; and the client's name, which the
    /// request may give as the UUID of its document.
    ///
    /// # Errors
    /// `invalid_parameter` if none of them tells the tenant.
    pub fn tenant_meant(
        &self,
        named: Option<Slug>,
        client: Option<&ClientId>,
        caller: &Principal,
    ) -> Result<(Slug, Option<ClientId>)> {
        let view = self.0.plane.view();
        let named = named.or_else(|| caller.rights.own_tenant().cloned());
        let by_uuid = client.and_then(|client| client_with_uuid(&view, client));
        if let Some((tenant, name)) =
            by_uuid.filter(|(tenant, _)| named.as_ref().is_none_or(|named| named == tenant))
        {
            return Ok((tenant, Some(name)));
        }
        let missing = || {
            Error::bad_input(
                Code::InvalidParameter,
                "tenant_id is missing, and neither client nor token tells it",
            )
        };
        let tenant =
            named.or_else(|| implied_tenant(&view, client, Some(&caller.tenant))).ok_or_else(missing)?;
        Ok((tenant, client.cloned()))
    }

    fn entry(&self, by: &Administrator, tenant: &Slug) -> Result<Arc<TenantEntry>> {
        by.rights.tenant(&self.0.plane.view(), tenant).cloned()
    }
}
