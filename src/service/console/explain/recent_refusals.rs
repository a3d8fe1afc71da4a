//! The last refusals of this node, in memory, so that a request id can be explained without its log.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hellojohn_api::operations::explain::RefusedRequest;
use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::audit::truncate_visible;
use hellojohn_domain::runtime::clock::Clock;

use crate::{Error, Payload};

/// Refusals that are kept.
const KEPT: usize = 10_000;
/// Most bytes of each text.
const TEXT: usize = 400;
/// Most refusals that are told for one id. Callers may choose their ids, and repeat them.
const TOLD: usize = 10;

/// The last refusals, the oldest first.
#[derive(Debug)]
pub struct RecentRefusals {
    clock: Arc<dyn Clock>,
    kept: Mutex<VecDeque<RefusedRequest>>,
}

impl RecentRefusals {
    /// An empty memory.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, kept: Mutex::default() }
    }

    /// Keeps a refusal, in place of the oldest one if need be.
    pub fn remember(
        &self,
        request_id: &str,
        route: String,
        (tenant_id, client_id): (Option<Slug>, Option<ClientId>),
        error: &Error,
    ) {
        let refused = RefusedRequest {
            at: self.clock.now(),
            request_id: request_id.to_owned(),
            route,
            tenant_id,
            client_id,
            status: error.code().status(),
            code: error.code().as_str().to_owned(),
            detail: truncate_visible(&detail_of(error), TEXT),
            cause: error.private_context().map(|cause| truncate_visible(cause, TEXT)),
        };
        let mut kept = self.lock();
        if kept.len() == KEPT {
            kept.pop_front();
        }
        kept.push_back(refused);
    }

    /// The refusals with this id, the newest first.
    pub fn find(&self, request_id: &str) -> Vec<RefusedRequest> {
        self.lock()
            .iter()
            .rev()
            .filter(|refused| refused.request_id == request_id)
            .take(TOLD)
            .cloned()
            .collect()
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<RefusedRequest>> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The public text of an error; that of its first fields if it has any.
fn detail_of(error: &Error) -> String {
    let Payload::Fields(fields) = error.payload() else { return error.public_text().to_owned() };
    fields.iter().take(3).map(|one| format!("{}: {}", one.field, one.message)).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use hellojohn_domain::runtime::clock::SystemClock;

    use super::*;

    #[test]
    fn the_oldest_refusal_gives_way_and_texts_are_cut() {
        let refusals = RecentRefusals::new(Arc::new(SystemClock));
        let error = Error::internal("x".repeat(2 * TEXT));
        for number in 0..=KEPT {
            refusals.remember(&number.to_string(), "GET /".to_owned(), (None, None), &error);
        }
        assert_eq!(refusals.find("0"), []);
        assert_eq!(refusals.find("1")[0].cause.as_ref().unwrap().len(), TEXT);
    }
}
