//! Lets a form that is sent twice do its work once. The second request waits for the first, on any node, and gets its answer.
//!
//! This is a comfort and no guard: when the database fails, or the first request is not answered in time, the form is simply
//! worked on again.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use hellojohn_control::{Slug, TenantEntry};
use hellojohn_crypto::hash_pool::{AdmittedLogin, HashPool};
use hellojohn_crypto::sealed_answer::FormKey;
use hellojohn_crypto::secret::SecretBytes;
use hellojohn_domain::runtime::opaque_arc::OpaqueArc;
use hellojohn_domain::runtime::rng::{self};
use hellojohn_store::RequestScope;
use hellojohn_tasks::TaskContext;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use crate::base::{ServiceBase, deref_to_base};
use crate::{Code, Error, Result};

/// How long an answer is given again.
const KEPT_FOR: Duration = Duration::from_secs(30);
/// How long a second request waits for the first, whose node may have failed.
const LONGEST_WAIT: Duration = Duration::from_secs(10);
/// Least time between two looks of a waiting request, in milliseconds. Up to 255 are added at random.
const LOOK_AGAIN: u64 = 50;

/// The step of a request that may have left a claim behind.
const CLAIMED: &str = "form claim";

/// What to do with a form.
#[derive(Debug)]
pub enum FormTurn {
    /// Work on it, by [`RepeatedForms::answer_form`].
    First(FormClaim),
    /// It has this answer.
    Again(SecretBytes),
}

/// The right to answer a form.
#[derive(Debug)]
pub struct FormClaim {
    entry: Arc<TenantEntry>,
    key: Box<FormKey>,
}

/// The parts of a [`RepeatedForms`].
#[derive(Debug)]
pub struct RepeatedFormParts {
    pub base: ServiceBase,
    /// Tells whether a login with a password has room.
    pub hashes: Arc<HashPool>,
}

deref_to_base!(RepeatedFormParts);

/// Answers a form that is sent twice with the result of the first request. Cheap to clone.
#[derive(Debug, Clone)]
pub struct RepeatedForms(OpaqueArc<RepeatedFormParts>);

impl RepeatedForms {
    /// A service made of `parts`.
    pub fn new(parts: RepeatedFormParts) -> Self {
        Self(OpaqueArc::new(parts))
    }

    /// Claims the form with these bytes, or waits for its answer. Without `may_claim` it only looks for an answer.
    ///
    /// # Errors
    /// `tenant_not_found`, `storage_unavailable`, `deadline_exceeded`.
    pub async fn claim_form(&self, tenant: &Slug, form: &[u8], may_claim: bool) -> Result<Option<FormTurn>> {
        self.take_turn(tenant, form, may_claim, None).await
    }

    async fn take_turn(
        &self,
        tenant: &Slug,
        form: &[u8],
        may_claim: bool,
        mut admitted: Option<AdmittedLogin<'_>>,
    ) -> Result<Option<FormTurn>> {
        let entry = self.0.plane.view().tenant(tenant).cloned().ok_or(Code::TenantNotFound)?;
        let key = Box::new(FormKey::of(form).map_err(Error::internal)?);
        // A run that an outage interrupted could not give its claim back, and the request must not wait for itself.
        let had_claim = RequestScope::take_earlier_step(CLAIMED);
        let has_claim = &AtomicBool::new(had_claim);
        let wait = async {
            loop {
                let (now, hash) = (self.0.clock.now(), key.hash);
                let claim = self.0.stores.write_once(&entry.tenant, async move |work| {
                    // If the statement fails or times out, nobody knows whether the claim was stored. Without a connection
                    // it was not, so requests that wait for a failover still compete for it.
                    has_claim.fetch_or(may_claim, Relaxed);
                    if may_claim && work.form_answers().claim(&hash, now, now.plus(LONGEST_WAIT)).await? {
                        return Ok((true, None));
                    }
                    Ok((false, work.form_answers().find(&hash, now).await?))
                });
                let (is_first, sealed) = claim.await?;
                has_claim.store(had_claim || is_first, Relaxed);
                if is_first || had_claim && sealed.is_none() {
                    return Ok(Some(FormTurn::First(FormClaim { entry, key })));
                }
                let answer = sealed.and_then(|sealed| key.open(&sealed));
                if answer.is_some() || !may_claim {
                    return Ok(answer.map(FormTurn::Again));
                }
                // Waiting copies of one form must not use up the places of the tenant's logins.
                drop(admitted.take());
                let [jitter] = rng::bytes(self.0.rng.as_ref());
                sleep(Duration::from_millis(LOOK_AGAIN + u64::from(jitter))).await;
            }
        };
        let turn = timeout(LONGEST_WAIT, RequestScope::enter(None, wait)).await;
        if has_claim.load(Relaxed) {
            RequestScope::note_step(CLAIMED);
        }
        turn.map_err(|_| Code::DeadlineExceeded)?
    }

    /// As [`Self::claim_form`], for a login with a password. It claims nothing when the hash pool has no room, so that the
    /// excess of a storm is refused without database work.
    ///
    /// # Errors
    /// Those of [`Self::claim_form`].
    pub async fn claim_login_form(
        &self,
        tenant: &Slug,
        form: &[u8],
        may_claim: bool,
    ) -> Result<Option<FormTurn>> {
        let Ok(admitted) = self.0.hashes.admit(tenant.as_str()) else { return Ok(None) };
        self.take_turn(tenant, form, may_claim, Some(admitted)).await
    }

    /// Runs `work`, which gives the caller's result and the answer to keep, if any. It goes on for at most `limit` when the
    /// caller is dropped, because a browser hangs up on the first request when it sends the second.
    ///
    /// # Errors
    /// `deadline_exceeded`; `internal` if `work` panics.
    pub async fn answer_form<T: Send + 'static>(
        &self,
        claim: FormClaim,
        limit: Duration,
        work: impl Future<Output = (T, Option<Vec<u8>>)> + Send + 'static,
    ) -> Result<T> {
        let (service, (send, receive)) = (self.clone(), oneshot::channel());
        let database = self.0.stores.database(&claim.entry.tenant)?;
        let task = async move {
            let (result, answer) = timeout(limit, work).await.ok().unzip();
            // Its commit is no effect of the request.
            if let Err(error) = RequestScope::enter(None, service.keep_answer(&claim, answer.flatten())).await
            {
                tracing::debug!(?error, "the answer to a form was not kept");
            }
            // The caller may be gone.
            drop(send.send(result));
        };
        database.finish_in_background(TaskContext::carry(task));
        receive.await.map_err(Error::internal)?.ok_or_else(|| Code::DeadlineExceeded.into())
    }

    async fn keep_answer(&self, FormClaim { entry, key }: &FormClaim, answer: Option<Vec<u8>>) -> Result<()> {
        let sealed = answer
            .map(|answer| key.seal(self.0.rng.as_ref(), &answer))
            .transpose()
            .map_err(Error::internal)?;
        let (hash, end) = (key.hash, self.0.clock.now().plus(KEPT_FOR));
        let write = self.0.stores.write_once(&entry.tenant, async move |work| match sealed {
            Some(sealed) => work.form_answers().keep(&hash, &sealed, end).await,
            None => work.form_answers().release(&hash).await,
        });
        write.await
    }
}
