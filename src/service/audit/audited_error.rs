//! Errors with a reason for the audit that the answer does not show.

use hellojohn_store::StoreError;

use crate::access::AccessRefusal;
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
            AccessRefusal::DirectoryOnly
            | AccessRefusal::SsoOnly
            | AccessRefusal::OrganizationAccount
            | AccessRefusal::NotAllowed
            | AccessRefusal::LoginTooOld
            | AccessRefusal::PasskeyRequired
            | AccessRefusal::ApiNotAllowed => Self { why: refusal.audit_reason(), ..audited },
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
