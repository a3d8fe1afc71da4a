//! Changes the email address of an account.
//!
//! The address decides about SSO, about the reach of an organization's sources, and about who can reset the password.

use hellojohn_control::Timestamp;
use hellojohn_control::documents::{SourceKind, Tenant};
use hellojohn_control::format::OWNERS_FORMAT;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::delivery::mail::MailKind;
use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_domain::login::provenance::VerifiedBy;
use hellojohn_store::UnitOfWork;

use super::AccountChanges;
use crate::access::{BoundSource, provenance_of_source};
use crate::audit::AuditChanges;
use crate::{Code, Error, Result};

/// Who changes an email address.
#[derive(Debug, Clone, Copy)]
pub(crate) enum EmailChanger<'a> {
    /// The user has typed the codes that both addresses got.
    User,
    /// The caller has checked that the administrator may change this account.
    Administrator,
    /// The provider, directory or SCIM source with this name.
    Source(SourceKind, &'a str),
    /// A SCIM source frees the address of a deleted user for a successor.
    Succession,
}

/// Why an account keeps its email address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum EmailRefusal {
    #[error("an administrator or the source of the account sets the email address")]
    Managed,
    #[error("SCIM does not change the email address of an administrator")]
    OfAdministrator,
    #[error("an organization's source does not change the email address of a member of another organization")]
    MemberElsewhere,
}

impl From<EmailRefusal> for Error {
    fn from(refusal: EmailRefusal) -> Self {
        Self::new(Code::Forbidden).detail(refusal.to_string())
    }
}

type EmailVerdict = std::result::Result<(), EmailRefusal>;

impl AccountChanges {
    /// Stores the email address, also a new spelling of the present one, and brings `user` up to date.
    ///
    /// Links and invitations that went to the former address end. That address still finds the account's audit rows.
    ///
    /// # Errors
    /// `email_taken`, `storage_unavailable`.
    pub(crate) async fn change_email(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        user: &mut User,
        new: Email,
        is_verified: bool,
        by: EmailChanger<'_>,
    ) -> Result<EmailVerdict> {
        let (is_other_mailbox, now) = (new.key() != user.email.key(), self.stores.now());
        if let EmailChanger::Source(SourceKind::Scim, _) = by
            && self.access.is_administrator(work, user).await?
        {
            // Whoever sets the address can reset the password.
            return Ok(Err(EmailRefusal::OfAdministrator));
        }
        if is_other_mailbox {
            if let Err(refusal) = self.check_email_change(work, tenant, user, by).await? {
                return Ok(Err(refusal));
            }
            self.stores.keep_email_searchable(work, &tenant.slug, user, now).await?;
            work.mail_tokens().drop_all_of_user(user.id).await?;
            if tenant.settings.organizations.is_some() {
                work.organizations().settle_invitations(user.id, None).await?;
            }
            // An older node would send it as the notice about a new device.
            if bound_source(tenant, by).is_some() && self.stores.view().format() >= OWNERS_FORMAT {
                self.notify(work, tenant, user, MailKind::EmailChanged, None).await?;
            }
        }
        let before = Box::new(user.clone());
        (user.email, user.email_verified) = (new, is_verified);
        user.updated_at = work.users().set_email(user, now).await?;
        if is_other_mailbox {
            Box::pin(forget_former_proofs(work, tenant, (&before.email, user), by, now)).await?;
        }
        work.audit().note_changes(user.id.to_string(), AuditChanges::of_profile(&before, user))?;
        Ok(Ok(()))
    }

    /// Whether `by` may move the account to another mailbox.
    pub(crate) async fn check_email_change(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        user: &User,
        by: EmailChanger<'_>,
    ) -> Result<EmailVerdict> {
        // The new mailbox could reset the password, which opens all organizations of the user.
        if let Some(source) = bound_source(tenant, by)
            && source.is_member_elsewhere(work, user.id).await?
        {
            return Ok(Err(EmailRefusal::MemberElsewhere));
        }
        let is_managed = match by {
            EmailChanger::User => self.is_email_managed(work, tenant, user).await?,
            EmailChanger::Source(SourceKind::Provider, name) if chooses_addresses(tenant, name) => {
                // The present address decides whether this provider opens the account at all.
                let first = FirstFactor::provider(name).ok_or(Code::ProviderNotAllowed)?;
                self.access.check_account_method(work, tenant, user, &first).await?.is_err()
            }
            EmailChanger::Source(SourceKind::Provider, _) => {
                self.is_email_managed(work, tenant, user).await?
            }
            EmailChanger::Administrator | EmailChanger::Source(..) | EmailChanger::Succession => false,
        };
        Ok(if is_managed { Err(EmailRefusal::Managed) } else { Ok(()) })
    }

    /// Whether administrators, a directory, a SCIM source or a provider that is enforced decide about the address.
    async fn is_email_managed(&self, work: &mut UnitOfWork, tenant: &Tenant, user: &User) -> Result<bool> {
        Ok(!tenant.settings.self_email_change
            // With another domain, the user would count as a guest.
            || crate::access::enforcing_source(tenant, &user.email).is_some()
            || work.users().is_managed(user.id).await?
            || self.access.check_account_method(work, tenant, user, &FirstFactor::Password).await?.is_err())
    }
}

/// A proof counts only for the email address at which it was made. An organization that chooses the address has also chosen
/// whom the account's methods and sessions pass for, so they become its own.
async fn forget_former_proofs(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    (former, user): (&Email, &mut User),
    by: EmailChanger<'_>,
    now: Timestamp,
) -> Result<()> {
    let provenance = match by {
        EmailChanger::User => VerifiedBy::User.at(now),
        EmailChanger::Administrator => VerifiedBy::Administrator.at(now),
        EmailChanger::Source(kind, name) => provenance_of_source(tenant, kind, name, now),
        EmailChanger::Succession => VerifiedBy::Source.at(now),
    };
    // The user has shown both mailboxes. Anybody else moves proofs along that the former address's organization may have made.
    let of_former = BoundSource::provenance_for_email(tenant, former, now)
        .filter(|_| !provenance.is_confined() && !matches!(by, EmailChanger::User));
    let of_methods = of_former.unwrap_or(provenance);
    work.users().replace_provenance(user, of_methods, provenance.is_confined()).await?;
    if user.email_verified {
        work.users().note_email_provenance(user.id, provenance).await?;
    }
    Ok(())
}

fn bound_source<'a>(tenant: &'a Tenant, by: EmailChanger<'_>) -> Option<BoundSource<'a>> {
    let EmailChanger::Source(kind, name) = by else { return None };
    BoundSource::find(tenant, kind, name)
}

/// Whether a company chooses the email addresses at this provider. At any other, a new address is the user's own change.
fn chooses_addresses(tenant: &Tenant, provider: &str) -> bool {
    tenant.settings.social_providers.get(provider).is_some_and(|own| {
        own.saml.is_some()
            || own.sso_only
            || !own.hosted_domains.is_empty()
            || !own.trusted_email_domains.is_empty()
    })
}
