//! Writes the audit events of refused logins.

use futures::future::BoxFuture;

use super::LoginService;
use crate::Error;
use crate::audit::{AccountEvent, AuditedError, AuditedResult, Requester};
use crate::request::limits::{LimitedAccount, LimitedAction};

impl LoginService {
    /// Writes the audit event of an error, unless it was written already. Returns the error for the caller.
    pub(super) async fn audit_error(&self, event: &AccountEvent<'_>, refusal: AuditedError) -> Error {
        let AuditedError { error, why, already_audited } = refusal;
        if !already_audited {
            self.0.stores.record_refusal(event, why, &error).await;
        }
        error
    }

    /// Returns the result. Writes the audit event of an error.
    pub(crate) async fn audit_result<T>(
        &self,
        event: &AccountEvent<'_>,
        result: AuditedResult<T>,
    ) -> crate::Result<T> {
        match result {
            Ok(value) => Ok(value),
            Err(refusal) => Err(self.audit_error(event, refusal).await),
        }
    }

    /// As [`crate::request::limits::RateLimiter::count_guess`], for results that have a reason for the audit.
    ///
    /// # Errors
    /// `too_many_requests`, before `work` starts; those of `work`.
    pub(crate) async fn guess_within_limits<T>(
        &self,
        pool: LimitedAction,
        requester: &Requester,
        account: LimitedAccount<'_>,
        work: BoxFuture<'_, AuditedResult<T>>,
    ) -> AuditedResult<T> {
        let mut kept = None;
        let work = async {
            work.await.map_err(|AuditedError { error, why, already_audited }| {
                kept = Some((why, already_audited));
                error
            })
        };
        let guessed = self.0.limits.count_guess(pool, requester.ip, Some(account), work).await;
        guessed.map_err(|error| match kept {
            Some((why, already_audited)) => AuditedError { error, why, already_audited },
            None => error.into(),
        })
    }
}
