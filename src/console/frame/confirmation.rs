//! Says what a form has changed, on the page that follows it.
//!
//! A handler redirects with `done=NAME`, which shows the text `done_NAME`. The details travel in an encrypted cookie for that
//! page, so a stranger's link cannot put words there.

use std::sync::atomic::Ordering;
use std::time::Duration;

use axum::http::header;
use axum::response::Response;
use hellojohn_api::operations::changes::{ListChanges, ShownChange};
use hellojohn_control::audit::DocumentFate;
use hellojohn_domain::control_plane::change_id::ChangeId;
use hellojohn_domain::runtime::mutex::lock;
use serde_json::json;
use tokio::time::{Instant, timeout_at};
use url::form_urlencoded;

use super::visit::{Cookie, VisitParts, with_query};
use super::write_summary::WriteSummary;
use crate::audit::changes::label_changed_field;

/// The `done` whose text takes the changed fields.
const SAVED: &str = "saved";
/// How long a reload still shows the details.
const LIFE: Duration = Duration::from_secs(5 * 60);
/// The write is made, so its confirmation waits only briefly for the details.
const TIME_FOR_DETAILS: Duration = Duration::from_secs(5);
/// The newest changes, among which those of this request are sought.
const NEWEST_CHANGES: usize = 20;

impl VisitParts {
    /// Adds the details to a redirect that confirms the posted form.
    pub(super) async fn add_confirmation(&self, response: &mut Response, deadline: Instant) {
        let (true, Some(user), Some((path, done))) = (self.is_post(), &self.user, find_done(response)) else {
            return;
        };
        let mut summary = lock(&self.summary).clone();
        let deadline = deadline.min(Instant::now() + TIME_FOR_DETAILS);
        let changes = timeout_at(deadline, self.read_own_changes()).await.unwrap_or_default();
        // A step such as Connect prepares its last write with others, which are not what it confirms.
        let confirmed = if done == SAVED { changes.as_slice() } else { &changes[..changes.len().min(1)] };
        for change in confirmed.iter().rev() {
            self.name_change(&mut summary, change, done == SAVED);
        }
        summary.revert_url = revert_url(confirmed);
        let text = json!(summary).to_string();
        if let Ok(sealed) = self.app().console.seal_form_value(user, &place_of(&path, &done), &text, LIFE) {
            self.set_cookie(response, Cookie::Confirmation, sealed.expose(), Some(LIFE));
        }
    }

    /// The details for the `done` of this page. They are empty unless a form of this session has just led here.
    pub(super) fn read_confirmation(&self) -> WriteSummary {
        let place = place_of(self.parts.uri.path(), self.value("done"));
        let sealed = self.user.as_ref().zip(self.cookie(Cookie::Confirmation));
        let opened =
            sealed.and_then(|(user, sealed)| self.app().console.open_form_value(user, &place, &sealed));
        opened.and_then(|text| serde_json::from_str(text.expose()).ok()).unwrap_or_default()
    }

    /// The writes of this request to the control plane, the newest first.
    async fn read_own_changes(&self) -> Vec<ShownChange> {
        if self.written.load(Ordering::Relaxed) == 0 {
            return Vec::new();
        }
        let Ok(page) = self.read(ListChanges::call().limit(NEWEST_CHANGES)).await else { return Vec::new() };
        // A proxy can give many requests the same id.
        let is_new = |id: ChangeId| self.seq_before_writes.get().is_some_and(|before| id.seq > *before);
        // The writes of an apply are changes of their own.
        let is_own = |change: &ShownChange| {
            change.request_id == self.requester.request_id
                && change.id.parse().is_ok_and(is_new)
                && change.action != "tenant.apply"
        };
        page.items.into_iter().filter(is_own).collect()
    }

    fn name_change(&self, summary: &mut WriteSummary, change: &ShownChange, wants_fields: bool) {
        match (change.document, &change.target) {
            (Some(DocumentFate::Changed), target) if wants_fields || target.is_none() => {
                for field in &change.members {
                    for label in label_changed_field(self.requester.language, &change.action, field) {
                        summary.add_name(label);
                    }
                }
            }
            (_, Some(target)) => summary.add_name(target.clone()),
            (Some(_), None) => summary.add_name(change.tenant_id.clone()),
            (None, None) => {}
        }
    }
}

/// The path of a redirect, and its parameter `done`.
fn find_done(response: &Response) -> Option<(String, String)> {
    let (path, query) = response.headers().get(header::LOCATION)?.to_str().ok()?.split_once('?')?;
    let query = query.split('#').next()?;
    let (_, done) = form_urlencoded::parse(query.as_bytes()).find(|(name, _)| name == "done")?;
    Some((path.to_owned(), done.into_owned()))
}

fn place_of(path: &str, done: &str) -> String {
    format!("confirmation {path} {done}")
}

/// The page of the only change, or the list that has several.
fn revert_url(changes: &[ShownChange]) -> Option<String> {
    let change = changes.iter().find(|change| change.no_revert.is_none())?;
    let path = if changes.len() == 1 { format!("/changes/{}", change.id) } else { "/changes".to_owned() };
    Some(with_query(&path, &[("tenant_id", change.tenant_id.as_str())]))
}
