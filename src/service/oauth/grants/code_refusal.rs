//! Why an authorization code is refused, and what the client learns of that.

use crate::access::AccessRefusal;
use crate::{Code, Error};

/// Why a code gives no tokens.
#[derive(Debug, Clone, Copy)]
pub(super) enum CodeRefusal {
    Malformed,
    Unknown,
    OfAnotherTenant,
    OfAnotherClient,
    OfSite,
    OfAnotherKey,
    Used,
    Expired,
    RedirectUriMismatch,
    RedirectUriMissing,
    ChallengeMissing,
    VerifierWithoutChallenge,
    VerifierMissing,
    VerifierMismatch,
    ConsentRevoked,
    SessionOver,
    /// The account's status or the access decision refuses the user.
    Access(AccessRefusal),
}

impl CodeRefusal {
    /// The reason in logs and audit rows.
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Malformed => "malformed",
            Self::Unknown => "unknown",
            Self::OfAnotherTenant => "another tenant's",
            Self::OfAnotherClient => "another client's",
            Self::OfSite => "a protected site's",
            Self::OfAnotherKey => "another DPoP key's",
            Self::Used => "used before",
            Self::Expired => "expired",
            Self::RedirectUriMismatch => "redirect_uri_mismatch",
            Self::RedirectUriMissing => "redirect_uri_missing",
            Self::ChallengeMissing => "challenge_missing",
            Self::VerifierWithoutChallenge => "verifier_without_challenge",
            Self::VerifierMissing => "verifier_missing",
            Self::VerifierMismatch => "verifier_mismatch",
            Self::ConsentRevoked => "consent_revoked",
            Self::SessionOver => "session_over",
            Self::Access(refusal) => refusal.audit_reason(),
        }
    }
}

/// The client may know what is wrong with its own request. Reasons that concern the user are not told.
pub(super) fn invalid_code(why: CodeRefusal) -> Error {
    let error = Error::new(Code::InvalidGrant).context(why.as_str());
    match why {
        CodeRefusal::Expired => {
            error.detail("the code has expired: it is good for a minute, and the user can log in again")
        }
        CodeRefusal::Used => {
            error.detail("the code was used before: each is good once, and the user can log in again")
        }
        CodeRefusal::OfSite => error.detail("only forward auth redeems this code: use another redirect_uri"),
        CodeRefusal::OfAnotherKey => {
            error.detail("the DPoP proof has another key than dpop_jkt of the login: use one key for both")
        }
        // One text for all of them, so it does not tell which codes exist.
        CodeRefusal::Unknown
        | CodeRefusal::Malformed
        | CodeRefusal::OfAnotherClient
        | CodeRefusal::OfAnotherTenant => error.detail(
            "this client was given no such code: compare client_id and tenant with those of the login",
        ),
        CodeRefusal::RedirectUriMismatch => {
            error.detail("redirect_uri differs from the one at the login: the application must send the same")
        }
        CodeRefusal::RedirectUriMissing => {
            error.detail("redirect_uri is missing: the application must send the one of the login")
        }
        CodeRefusal::VerifierMissing => error.detail(
            "code_verifier is missing: the login had a code_challenge, so the application must send it",
        ),
        CodeRefusal::VerifierMismatch => error
            .detail("code_verifier does not fit the code_challenge: the application has mixed up two logins"),
        CodeRefusal::VerifierWithoutChallenge => error.detail(
            "code_verifier was sent, but the authorization request had no code_challenge: \
                 the application must send both or neither",
        ),
        CodeRefusal::ChallengeMissing => error.detail(
            "the authorization request had no code_challenge, and this client needs one by now: \
             switch on PKCE with the method S256 in the application",
        ),
        CodeRefusal::ConsentRevoked | CodeRefusal::SessionOver | CodeRefusal::Access(_) => {
            error.detail("the code is not valid any more: let the user log in again")
        }
    }
}
