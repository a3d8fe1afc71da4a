//! Errors with a reason for the audit that the answer does not show.

use futures::future::BoxFuture;
use hellojohn_store::StoreError;

use super::LoginService;
use crate::access::AccessRefusal;
use crate::audit::{AccountEvent, Requester};
use crate::limits::{LimitedAccount, LimitedAction};
use crate::{Code, Error};

/// Why something was refused. For the audit, never for the answer.
pub(crate) type AuditReason = &'static str;

/// An error with its reason for the audit.
#[derive(Debug)]
pub(crate) struct AuditedError {
    pub(crate) error: Error,
    pub(crate) why: AuditReason,
    /// Whether the audit event was already written, together with the counted failure.
    pub(crate) already_audited: bool,
}

/// A result whose error has a reason for the audit.
pub(crate) type AuditedResult<T> = std::result::Result<T, AuditedError>;

impl AuditedError {
    pub(crate) fn new(code: Code, why: AuditReason) -> Self {
        Self { error: Error::new(code).context(why), why, already_audited: false }
    }

    /// An error whose audit event was already written.
    pub(crate) fn after_audit(error: Error, why: AuditReason) -> Self {
        Self { error, why, already_audited: true }
    }
}

/// The reason is the error's code.
impl From<Error> for AuditedError {
    fn from(error: Error) -> Self {
        Self { why: error.code().as_str(), error, already_audited: false }
    }
}

impl From<AccessRefusal> for AuditedError {
    fn from(refusal: AccessRefusal) -> Self {
        let audited = Self::from(Error::from(refusal));
        match refusal {
            AccessRefusal::DirectoryOnly | AccessRefusal::SsoOnly | AccessRefusal::NotAllowed => {
                Self { why: refusal.audit_reason(), ..audited }
            }
            _ => audited,
        }
    }
}

impl From<Code> for AuditedError {
    fn from(code: Code) -> Self {
        Error::new(code).into()
    }
}

impl From<StoreError> for AuditedError {
    fn from(error: StoreError) -> Self {
        Error::from(error).into()
    }
}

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

    /// As [`crate::limits::RateLimiter::count_guess`], for results that have a reason for the audit.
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
