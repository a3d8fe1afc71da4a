//! Finds the user of a login that was refused before it reached an account, so that the user's history shows it.
//!
//! Only refusals pay for these look-ups. A look-up that fails changes nothing about the answer.

use hellojohn_control::Slug;
use hellojohn_control::documents::SourceKind;
use hellojohn_domain::accounts::user::UserId;

use super::LoginService;
use super::constant_time::with_constant_time;
use super::directory::DirectoryRoute;
use super::password::typed_name::TypedName;
use crate::audit::{AccountEvent, AuditedError};
use crate::request::limits::LimitedAction;
use crate::{Code, Error};

impl LoginService {
    /// Records the refusal of a login with a typed name, and returns its answer.
    pub(super) async fn refuse_typed_name(
        &self,
        mut event: AccountEvent<'_>,
        typed: &str,
        route: Option<&DirectoryRoute>,
        refusal: AuditedError,
    ) -> Error {
        match refusal.error.code() {
            _ if event.actor.is_some() => {}
            Code::TooManyRequests | Code::Busy | Code::StorageUnavailable => {}
            // No password was checked, so no rate limit has counted the attempt.
            Code::ProviderFailed
            | Code::ProviderNotAllowed
            | Code::ClientDisabled
            | Code::TenantSuspended => {
                with_constant_time(Box::pin(async {
                    // Without an actor the event is a log line.
                    if self
                        .0
                        .limits
                        .count_action(LimitedAction::RefusalRow, event.requester.ip, None)
                        .await
                        .is_ok()
                    {
                        event.actor = self.find_typed_user(event.tenant, typed, route).await;
                    }
                    self.0.stores.record_repeatable_refusal(&event, refusal.why).await;
                }))
                .await;
                return refusal.error;
            }
            _ => event.actor = self.find_typed_user(event.tenant, typed, route).await,
        }
        self.audit_error(&event, refusal).await
    }

    async fn find_typed_user(
        &self,
        tenant: &Slug,
        typed: &str,
        route: Option<&DirectoryRoute>,
    ) -> Option<UserId> {
        let entry = self.0.plane.view().tenant(tenant).cloned()?;
        let mut work = self.0.stores.read(&entry.tenant).await.ok()?;
        let name = TypedName::parse(&entry.tenant, typed);
        let mut found = name.find_user(&mut work).await.ok()?.map(|user| user.id);
        // Also after a hit, so that the time does not show whether the account exists. PostgreSQL refuses a NUL.
        if let Some(route) = route.filter(|route| !route.name().contains('\0')) {
            let directory = entry.tenant.source_id(SourceKind::Directory, &route.directory);
            found =
                found.or(work.directory_entries().find_by_login_name(&directory, route.name()).await.ok()?);
        }
        found
    }
}
