//! Runs the checks of `hellojohn doctor` in a node, for the API and the cluster page.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use futures::future::join_all;
use hellojohn_api::operations::doctor::Diagnosis;
use hellojohn_service::doctor::{Doctor, ExaminedNode, RESPONSE_LIMIT};
use hellojohn_service::health::RequiredRole;
use hellojohn_service::user_store::UserStores;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::HealthState;
use super::ready::describe;
use crate::server::forward::ask_readiness;

/// The pause between two examinations while the cluster page is open.
const PAUSE: Duration = Duration::from_secs(10);
/// The page shows no older diagnosis.
const SHOWN_FOR: Duration = Duration::from_secs(30);

/// A doctor that runs one examination at a time, and remembers the last.
#[derive(Debug)]
pub struct NodeDoctor {
    doctor: Doctor,
    stores: UserStores,
    turn: Semaphore,
    /// With the time at which it ended.
    last: Mutex<Option<(Instant, Diagnosis)>>,
    is_wanted: AtomicBool,
}

impl NodeDoctor {
    pub fn new(doctor: Doctor, stores: UserStores) -> Self {
        Self {
            doctor,
            stores,
            turn: Semaphore::new(1),
            last: Mutex::default(),
            is_wanted: AtomicBool::new(false),
        }
    }

    fn last_within(&self, age: Duration) -> Option<Diagnosis> {
        let last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        last.as_ref().filter(|(ended, _)| ended.elapsed() < age).map(|(_, diagnosis)| diagnosis.clone())
    }
}

impl HealthState {
    /// Examines the installation, or joins the examination that is running.
    pub async fn diagnose(&self) -> Diagnosis {
        let (node, asked) = (self.doctor(), Instant::now());
        // The semaphore is never closed.
        let _turn = node.turn.acquire().await;
        if let Some(diagnosis) = node.last_within(asked.elapsed()) {
            return diagnosis;
        }
        let examination = node.doctor.examine(|| self.examine_nodes(), Doctor::tenant_dsns(&node.stores));
        let diagnosis = Box::pin(examination).await.diagnose();
        *node.last.lock().unwrap_or_else(PoisonError::into_inner) = Some((Instant::now(), diagnosis.clone()));
        diagnosis
    }

    /// The last diagnosis, without waiting. The call makes [`Self::diagnose_if_wanted`] renew it.
    pub fn recent_diagnosis(&self) -> Option<Diagnosis> {
        let node = self.doctor();
        node.is_wanted.store(node.last_within(PAUSE).is_none(), Ordering::Relaxed);
        node.last_within(SHOWN_FOR)
    }

    /// A job calls it again and again.
    pub async fn diagnose_if_wanted(&self) {
        let node = self.doctor();
        if node.is_wanted.swap(false, Ordering::Relaxed) && node.last_within(PAUSE).is_none() {
            self.diagnose().await;
        }
    }

    async fn examine_nodes(&self) -> Vec<ExaminedNode> {
        let plane = self.health().plane();
        let own_name = plane.node().name();
        let others = plane.node().members().into_iter().filter(|member| member.name != own_name);
        let others = others.map(|member| async move {
            let response = timeout(RESPONSE_LIMIT, ask_readiness(plane, &member.name, RESPONSE_LIMIT)).await;
            let readiness = response.ok().and_then(|body| serde_json::from_slice(&body.ok()?).ok());
            let readiness = readiness.ok_or_else(|| format!("{own_name} cannot reach it"));
            ExaminedNode { name: member.name, readiness: Some(readiness) }
        });
        let (own, mut nodes) = tokio::join!(self.health().report(RequiredRole::Any), join_all(others));
        let own = describe(&own, &self.leader_redirects(), self.build());
        nodes.push(ExaminedNode { name: own_name.to_owned(), readiness: Some(Ok(own)) });
        nodes.sort_by(|one, other| one.name.cmp(&other.name));
        nodes
    }
}
