//! Outcomes of requests with an idempotency key, so that repeating a request has no second effect. Bounded in number,
//! size and time: endless keys must not fill memory and snapshots.

use std::sync::Arc;
use std::time::Duration;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::envelope::Idempotency;
use crate::outcome::{Outcome, Reject};
use crate::sealed::Sealed;
use crate::timestamp::Timestamp;
use crate::{Slug, TenantShares, limits};

/// How long an outcome is kept, by the time in the commands.
const KEPT: Duration = Duration::from_secs(24 * 60 * 60);

/// The outcome of a request. Refusals are not kept: the caller may try again with the same key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RememberedRequest {
    /// SHA-256 over actor, method, path and key, hex.
    pub id: String,
    /// SHA-256 of the body, hex.
    pub body_hash: String,
    /// When it was done.
    pub at: Timestamp,
    /// The outcome of the command.
    pub outcome: Outcome,
    /// The secret that the answer showed, sealed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<Sealed>,
    /// The tenant that the request changed, from format 7 on. Earlier requests all count for one share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tenant: Option<Slug>,
}

impl RememberedRequest {
    fn share(&self) -> &str {
        TenantShares::name_of(self.tenant.as_ref())
    }
}

/// The remembered requests, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct RememberedRequests {
    /// By the order in which they were applied.
    entries: OrdMap<u64, Arc<RememberedRequest>>,
    /// Place in that order by id.
    places: OrdMap<String, u64>,
    /// The number of requests.
    keys: TenantShares,
    /// Bytes of their outcomes, as an image holds them.
    bytes: TenantShares,
}

impl RememberedRequests {
    /// As an image holds it; `None` when it holds an id twice.
    pub(crate) fn new(entries: Vec<Arc<RememberedRequest>>) -> Option<Self> {
        let mut ledger = Self::default();
        for (place, entry) in (0..).zip(entries) {
            if ledger.places.insert(entry.id.clone(), place).is_some() {
                return None;
            }
            ledger.insert(place, entry);
        }
        Some(ledger)
    }

    /// Oldest first.
    pub(crate) fn entries(&self) -> impl Iterator<Item = &Arc<RememberedRequest>> {
        self.entries.values()
    }

    /// What the request did when it came before.
    ///
    /// # Errors
    /// [`Reject::IdempotencyKeyReused`] where the key came with another body.
    pub(crate) fn find(
        &self,
        actor: &str,
        asked: &Idempotency,
        at: Timestamp,
    ) -> Result<Option<Outcome>, Reject> {
        let place = self.places.get(&id(actor, asked));
        let Some(entry) = place.and_then(|place| self.entries.get(place)) else { return Ok(None) };
        if at.since(entry.at) >= KEPT {
            return Ok(None);
        }
        if entry.body_hash != asked.body_hash {
            return Err(Reject::IdempotencyKeyReused);
        }
        let (outcome, secret) = (Box::new(entry.outcome.clone()), entry.secret.clone());
        Ok(Some(Outcome::Replayed { outcome, secret }))
    }

    /// Remembers an outcome, and forgets those that are too old or too many.
    pub(crate) fn remember(
        &mut self,
        tenant: Option<&Slug>,
        actor: &str,
        asked: &Idempotency,
        at: Timestamp,
        outcome: &Outcome,
    ) {
        let id = id(actor, asked);
        let next = self.entries.get_max().map_or(0, |(place, _)| place + 1);
        if let Some(expired) = self.places.insert(id.clone(), next) {
            self.forget(expired);
        }
        let (body_hash, secret) = (asked.body_hash.clone(), asked.secret.clone());
        let entry = RememberedRequest {
            id,
            body_hash,
            at,
            outcome: outcome.clone(),
            secret,
            tenant: tenant.cloned(),
        };
        self.insert(next, Arc::new(entry));
        while let Some(place) = self.next_to_forget(at) {
            if let Some(entry) = self.forget(place) {
                self.places.remove(&entry.id);
            }
        }
    }

    /// The oldest request if it has expired. Beyond a limit, the oldest request of the tenant that uses most of it.
    fn next_to_forget(&self, at: Timestamp) -> Option<u64> {
        let (place, oldest) = self.entries.get_min()?;
        if at.since(oldest.at) >= KEPT {
            return Some(*place);
        }
        let (shares, _) = [(&self.bytes, limits::IDEMPOTENCY_BYTES), (&self.keys, limits::IDEMPOTENCY_KEYS)]
            .into_iter()
            .find(|(shares, limit)| shares.total() > *limit)?;
        let largest = shares.largest();
        self.entries
            .iter()
            .find(|(_, entry)| shares.used_by(entry.share()) == largest)
            .map(|(place, _)| *place)
    }

    /// Lets `change` edit each request, except its id.
    pub(crate) fn change_all(&mut self, mut change: impl FnMut(&mut RememberedRequest)) {
        for (place, mut entry) in self.entries.clone() {
            self.forget(place);
            change(Arc::make_mut(&mut entry));
            self.insert(place, entry);
        }
    }

    fn insert(&mut self, place: u64, entry: Arc<RememberedRequest>) {
        self.keys.add(entry.share(), 1);
        self.bytes.add(entry.share(), size(&entry));
        self.entries.insert(place, entry);
    }

    fn forget(&mut self, place: u64) -> Option<Arc<RememberedRequest>> {
        let entry = self.entries.remove(&place)?;
        self.keys.remove(entry.share(), 1);
        self.bytes.remove(entry.share(), size(&entry));
        Some(entry)
    }
}

/// Bytes of an outcome. It always serializes, because it came from JSON or was written as JSON before.
fn size(entry: &RememberedRequest) -> usize {
    serde_json::to_vec(&entry.outcome).map_or(0, |json| json.len())
}

/// A hash of everything that identifies a request. Each part is hashed with its length, so that different parts never
/// give the same input.
fn id(actor: &str, asked: &Idempotency) -> String {
    let mut hash = Sha256::new();
    for part in [actor, &asked.method, &asked.path, &asked.key] {
        hash.update(u64::try_from(part.len()).unwrap_or(u64::MAX).to_be_bytes());
        hash.update(part.as_bytes());
    }
    hash.finalize().iter().fold(String::with_capacity(64), |hex, byte| hex + &format!("{byte:02x}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn asked(key: &str, body: &str) -> Idempotency {
        Idempotency {
            key: key.to_owned(),
            method: "POST".to_owned(),
            path: "/v1/admin/keys/rotate".to_owned(),
            body_hash: body.to_owned(),
            secret: None,
        }
    }

    fn at(secs: i64) -> Timestamp {
        Timestamp::from_secs(secs)
    }

    const DONE: Outcome = Outcome::TenantDeleted;

    #[test]
    fn a_repeated_request_is_recognized_and_another_body_is_refused() {
        let mut ledger = RememberedRequests::default();
        ledger.remember(None, "a", &asked("k", "1"), at(0), &DONE);
        let again = Outcome::Replayed { outcome: Box::new(DONE), secret: None };
        assert_eq!(ledger.find("a", &asked("k", "1"), at(1)), Ok(Some(again)));
        assert_eq!(ledger.find("a", &asked("k", "2"), at(1)), Err(Reject::IdempotencyKeyReused));
        for (actor, other) in [("b", asked("k", "1")), ("a", asked("K", "1"))] {
            assert_eq!(ledger.find(actor, &other, at(1)), Ok(None));
        }
        // The parts are not simply concatenated.
        let shifted = Idempotency {
            method: "POS".to_owned(),
            path: "T/v1/admin/keys/rotate".to_owned(),
            ..asked("k", "1")
        };
        assert_eq!(ledger.find("a", &shifted, at(1)), Ok(None));
    }

    #[test]
    fn a_key_is_free_again_after_a_day() {
        let mut ledger = RememberedRequests::default();
        ledger.remember(None, "a", &asked("k", "1"), at(0), &DONE);
        assert_eq!(ledger.find("a", &asked("k", "2"), at(86_400)), Ok(None));
        ledger.remember(None, "a", &asked("k", "2"), at(86_400), &DONE);
        assert_eq!(ledger.entries().count(), 1);
        assert!(ledger.find("a", &asked("k", "2"), at(86_401)).is_ok_and(|found| found.is_some()));
    }

    #[test]
    fn large_answers_are_bounded_by_their_bytes() {
        let wordy = Outcome::NodeAdmitted { raft_id: u64::MAX, incarnation: u64::MAX };
        let mut ledger = RememberedRequests::default();
        ledger.remember(None, "a", &asked("0", "1"), at(0), &wordy);
        let each = ledger.bytes.total();
        ledger.bytes.add(TenantShares::name_of(None), limits::IDEMPOTENCY_BYTES - 2 * each);
        ledger.remember(None, "a", &asked("1", "1"), at(0), &wordy);
        assert_eq!(ledger.entries().count(), 2, "they just fit");
        ledger.remember(None, "a", &asked("2", "1"), at(0), &wordy);
        assert_eq!(ledger.find("a", &asked("0", "1"), at(1)), Ok(None), "the oldest made room");
        assert_eq!(ledger.entries().count(), 2);
    }

    #[test]
    fn the_oldest_goes_first() {
        let mut ledger = RememberedRequests::default();
        for number in 0..=limits::IDEMPOTENCY_KEYS {
            ledger.remember(None, "a", &asked(&number.to_string(), "1"), at(0), &DONE);
        }
        assert_eq!(ledger.entries().count(), limits::IDEMPOTENCY_KEYS);
        assert_eq!(ledger.find("a", &asked("0", "1"), at(1)), Ok(None));
        assert!(ledger.find("a", &asked("1", "1"), at(1)).is_ok_and(|found| found.is_some()));
        let again = RememberedRequests::new(ledger.entries().cloned().collect()).unwrap();
        assert_eq!(again.entries().collect::<Vec<_>>(), ledger.entries().collect::<Vec<_>>());
    }

    #[test]
    fn one_tenant_fills_the_keys_or_their_bytes_and_another_keeps_its_key() {
        let [storm, calm] = ["storm", "calm"].map(|name| Slug::parse(name).unwrap());
        for (keys, bytes) in [(limits::IDEMPOTENCY_KEYS, 0), (100, limits::IDEMPOTENCY_BYTES - 200)] {
            let mut ledger = RememberedRequests::default();
            ledger.remember(Some(&calm), "a", &asked("calm", "1"), at(0), &DONE);
            ledger.bytes.add(storm.as_str(), bytes);
            for number in 1..=keys {
                ledger.remember(Some(&storm), "a", &asked(&number.to_string(), "1"), at(0), &DONE);
            }
            let is_known = |key: &str| ledger.find("a", &asked(key, "1"), at(1)).unwrap().is_some();
            assert!(is_known("calm") && is_known(&keys.to_string()));
            assert!(!is_known("1"));
        }
    }
}
