//! Create an account.

use hellojohn_api::operations::users::NewUser;
use hellojohn_control::documents::Tenant;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::rng;
use hellojohn_domain::user::{PasswordHash, User, UserId, UserStatus};

use super::UserService;
use crate::account_fields::{FieldErrors, password_policy_of};
use crate::audit::{AdminAction, AdminEvent, Administrator};
use crate::login::{hash_pool_error, parse_password};
use crate::new_accounts::{AccountOrigin, create_account};
use crate::usernames::reserve_preferred_username;
use crate::{Error, Result};

impl UserService {
    /// Creates an account.
    ///
    /// # Errors
    /// `tenant_not_found`; `invalid_parameter` for a password over 1,024 bytes; `validation_failed` with all errors; `email_taken`;
    /// `busy`; `storage_unavailable`.
    pub async fn create_user(&self, by: &Administrator, input: &NewUser) -> Result<User> {
        let event = AdminEvent::of_tenant(by, AdminAction::CreateUser, &input.tenant_id);
        self.0.stores.audit_refusal(&event, self.try_create_user(&event, input).await).await
    }

    async fn try_create_user(&self, event: &AdminEvent<'_>, input: &NewUser) -> Result<User> {
        let entry = self.entry(event.by, &input.tenant_id)?;
        let mut findings = FieldErrors::default();
        let email = findings.email(&input.email);
        let given_name = findings.name("given_name", input.given_name.as_deref());
        let family_name = findings.name("family_name", input.family_name.as_deref());
        let picture = input.picture.as_deref().and_then(|text| findings.picture(text));
        let locale = input.locale.as_deref().and_then(|text| findings.locale(text));
        findings.custom(&input.custom);
        let password_hash = self
            .check_and_hash_password(&entry.tenant, input.password.as_ref(), &input.email, findings)
            .await?;
        let email = email.ok_or_else(|| Error::internal("an invalid address was accepted"))?;
        let id = UserId(rng::uuid(self.0.rng.as_ref()));
        let mut user = User {
            email_verified: input.email_verified,
            given_name,
            family_name,
            picture,
            locale,
            custom: input.custom.clone(),
            status: if input.disabled { UserStatus::Disabled } else { UserStatus::Active },
            ..User::new(id, email, password_hash, self.0.clock.now())
        };
        let mut work = self.0.stores.begin(&entry.tenant).await?;
        let (origin, groups) = (AccountOrigin::Administrator, entry.tenant.default_groups());
        create_account(&mut work, self.0.rng.as_ref(), origin, &groups, &mut user).await?;
        reserve_preferred_username(&mut work, &user).await?;
        let id = user.id.to_string();
        self.0.stores.commit_with_audit(work, &[event.to(&id)]).await?;
        Ok(user)
    }

    /// Checks and hashes a password that an administrator chose. Returns all collected errors before it hashes anything.
    pub(super) async fn check_and_hash_password(
        &self,
        tenant: &Tenant,
        typed: Option<&SecretString>,
        email: &str,
        mut findings: FieldErrors,
    ) -> Result<Option<PasswordHash>> {
        let Some(typed) = typed else {
            findings.into_result()?;
            return Ok(None);
        };
        let typed = parse_password(typed)?;
        let policy =
            password_policy_of(&self.0.settings.password_policy, tenant.settings.password_policy.as_ref());
        findings.new_password("password", &typed, email, tenant, &policy, &self.0.settings);
        findings.into_result()?;
        let hash =
            self.0.hashes.hash(tenant.slug.as_str(), typed).await.map_err(|error| hash_pool_error(&error))?;
        Ok(Some(PasswordHash::new(hash)))
    }
}
