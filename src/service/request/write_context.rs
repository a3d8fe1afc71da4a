//! The circumstances of a control-plane write: who makes it, in which request, on which condition.
//!
//! Only the leader gate makes a [`WriteContext`] (`tests/it/layers.rs` checks that). A service that takes one can
//! therefore only be reached through the gate.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::Principal;

/// The condition of a write on the document's revision (`If-Match`, `If-None-Match`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum WriteCondition {
    /// No condition.
    #[default]
    None,
    /// `If-Match: *`: always matches.
    Any,
    /// `If-Match: "n"`: the document must be at this revision. Revisions start at one, so zero never matches.
    Revision(u64),
    /// `If-None-Match: *`: the document must not exist.
    Absent,
}

/// The circumstances of a control-plane write, for its command and its audit record.
#[derive(Debug, Clone)]
pub struct WriteContext {
    /// The administrator.
    pub principal: Principal,
    /// The request id in the logs.
    pub request_id: String,
    /// The client's address, for the audit record.
    pub client_ip: IpAddr,
    /// The condition, checked when the write is applied.
    pub precondition: WriteCondition,
    /// Recognises a repeated request, if it has an `Idempotency-Key`.
    pub idempotency: Option<IdempotencyKey>,
}

/// An `Idempotency-Key` and the request that it came with.
#[derive(Debug, Clone)]
pub struct IdempotencyKey {
    /// The key.
    pub key: String,
    /// The method of the request.
    pub method: String,
    /// The path of the request.
    pub path: String,
    /// SHA-256 over query and body, hex.
    pub body_hash: String,
    /// Set when the request turns out to be a repetition.
    replayed: Arc<AtomicBool>,
}

impl IdempotencyKey {
    /// A key that was not seen before.
    pub fn new(key: String, method: String, path: String, body_hash: String) -> Self {
        Self { key, method, path, body_hash, replayed: Arc::default() }
    }

    /// Marks the request as a repetition.
    pub fn mark_replayed(&self) {
        self.replayed.store(true, Ordering::Relaxed);
    }

    /// Whether the request is a repetition.
    pub fn was_replayed(&self) -> bool {
        self.replayed.load(Ordering::Relaxed)
    }
}

impl WriteContext {
    /// Only for the leader gate.
    pub fn after_gate(
        principal: Principal,
        request_id: String,
        client_ip: IpAddr,
        precondition: WriteCondition,
    ) -> Self {
        Self { principal, request_id, client_ip, precondition, idempotency: None }
    }

    /// Whether the write was a repetition.
    pub fn was_replayed(&self) -> bool {
        self.idempotency.as_ref().is_some_and(IdempotencyKey::was_replayed)
    }

    /// The same context with this key.
    #[must_use]
    pub fn with_idempotency_key(mut self, key: Option<IdempotencyKey>) -> Self {
        self.idempotency = key;
        self
    }

    /// The context of a further command of the same request. A repeated request repeats each command by itself.
    pub fn for_part(&self, part: &str) -> Self {
        let idempotency = self.idempotency.as_ref().map(|asked| {
            let path = format!("{}#{part}", asked.path);
            IdempotencyKey::new(asked.key.clone(), asked.method.clone(), path, asked.body_hash.clone())
        });
        Self { idempotency, ..self.clone() }
    }

    /// The context of a write that was checked against the document at `revision`, or against its absence. It is refused
    /// if the document has changed since.
    pub fn for_checked_document(&self, revision: Option<u64>) -> Self {
        let checked = revision.map_or(WriteCondition::Absent, WriteCondition::Revision);
        let holds = self.is_unconditional() || self.precondition == checked;
        Self { precondition: if holds { checked } else { WriteCondition::Revision(0) }, ..self.clone() }
    }

    /// Whether the caller has made no condition.
    pub fn is_unconditional(&self) -> bool {
        matches!(self.precondition, WriteCondition::None | WriteCondition::Any)
    }

    /// The context of a command that only makes a new document. `None` where the caller's own condition says more.
    pub fn for_new_document(&self) -> Option<Self> {
        self.is_unconditional().then(|| self.for_checked_document(None))
    }
}
