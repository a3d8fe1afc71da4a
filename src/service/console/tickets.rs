//! The sealed values of the console. Any node opens them, and none of them opens as another kind.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::{Slug, Timestamp};
use hellojohn_crypto::CipherFailure;
use hellojohn_crypto::master_keys::MasterKeys;
use hellojohn_crypto::sealed_state::StateSealer;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::runtime::rng::{self, Rng};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::{Error, Result};

/// How long a console link can be used.
pub const LINK_LIFE: Duration = Duration::from_secs(5 * 60);

/// Who holds a session of the console.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Holder {
    /// A user, for as long as their browser session at the issuer lives.
    Person { tenant: Slug, user: UserId, session: Uuid },
    /// Somebody who has the master key, by the name that they gave.
    Host(String),
    /// The page of a setup link, for one call.
    SetupLink { tenant: Slug, name: String },
}

impl Holder {
    pub(super) fn account(&self) -> Option<(&Slug, UserId)> {
        match self {
            Self::Person { tenant, user, .. } => Some((tenant, *user)),
            Self::Host(_) | Self::SetupLink { .. } => None,
        }
    }
}

/// The kinds of tickets.
#[derive(Debug, Clone, Copy)]
pub(super) enum TicketPurpose<'a> {
    /// Carries a login from the issuer to the browser that knows the verifier of this challenge (RFC 7636).
    Code { challenge: &'a str },
    /// The session, in the console's cookie.
    Cookie,
    /// The bearer token of the console's own calls, and of `hellojohn backup`.
    Api,
    /// A value in a form. The place names the session, the page and the control.
    Form { place: &'a str },
    /// A form in the database. The place names the session and the form.
    KeptForm { place: &'a str },
    /// A console link to this node.
    Link { node: &'a str },
    /// Opens an organization's setup link for its owner.
    OwnerSetup,
}

impl<'a> TicketPurpose<'a> {
    fn context(self) -> [&'a str; 2] {
        match self {
            Self::Code { challenge } => ["code", challenge],
            Self::Cookie => ["cookie", ""],
            Self::Api => ["api", ""],
            Self::Form { place } => ["form", place],
            Self::KeptForm { place } => ["kept-form", place],
            Self::Link { node } => ["link", node],
            Self::OwnerSetup => ["owner-setup", ""],
        }
    }
}

/// A value with a limited life.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Ticket<T> {
    pub(super) content: T,
    /// Random.
    pub(super) id: Uuid,
    pub(super) until: Timestamp,
}

/// Seals and opens the console's tickets.
#[derive(Debug, Clone)]
pub struct ConsoleTickets {
    sealer: StateSealer,
    rng: Arc<dyn Rng>,
}

impl ConsoleTickets {
    /// Derives the key from `SECRETBOX_MASTER_KEY`.
    ///
    /// # Errors
    /// Never for a master key of a sane length.
    pub fn new(master_keys: &impl MasterKeys, rng: Arc<dyn Rng>) -> std::result::Result<Self, CipherFailure> {
        Ok(Self { sealer: StateSealer::new(master_keys, b"hellojohn/console/v1")?, rng })
    }

    /// The token of a console link, which works once at `node`. `subject` names its user in the audit.
    ///
    /// # Errors
    /// `internal` when nothing can be sealed.
    pub fn link(&self, node: &str, subject: &str, now: Timestamp) -> Result<SecretString> {
        self.seal(TicketPurpose::Link { node }, subject, now.plus(LINK_LIFE))
    }

    /// A bearer token of the admin API for a command that has the master key, but no node's disk with signing keys.
    /// It lives as long as a link.
    ///
    /// # Errors
    /// `internal` when nothing can be sealed.
    pub fn host_token(&self, subject: &str, now: Timestamp) -> Result<SecretString> {
        let sealed = self.seal(TicketPurpose::Api, Holder::Host(subject.to_owned()), now.plus(LINK_LIFE))?;
        Ok(SecretString::from(format!("{}{}", super::TOKEN_PREFIX, sealed.expose())))
    }

    pub(super) fn new_id(&self) -> Uuid {
        rng::uuid(self.rng.as_ref())
    }

    pub(super) fn seal(
        &self,
        purpose: TicketPurpose<'_>,
        content: impl Serialize,
        until: Timestamp,
    ) -> Result<SecretString> {
        self.seal_ticket(purpose, &Ticket { content, id: self.new_id(), until })
    }

    pub(super) fn seal_ticket(
        &self,
        purpose: TicketPurpose<'_>,
        ticket: &Ticket<impl Serialize>,
    ) -> Result<SecretString> {
        let bytes = serde_json::to_vec(ticket).map_err(Error::internal)?;
        self.sealer
            .seal(self.rng.as_ref(), &purpose.context(), &bytes)
            .map(SecretString::from)
            .map_err(Error::internal)
    }

    /// The ticket, unless it is forged or of another kind. It may have ended.
    pub(super) fn open<T: DeserializeOwned>(
        &self,
        purpose: TicketPurpose<'_>,
        text: &str,
    ) -> Option<Ticket<T>> {
        let opened = if matches!(purpose, TicketPurpose::KeptForm { .. }) {
            self.sealer.open_stored(&purpose.context(), text)
        } else {
            self.sealer.open(&purpose.context(), text)
        };
        serde_json::from_slice(opened?.expose()).ok()
    }
}
