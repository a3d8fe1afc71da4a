//! Reads audit events for the template `events`.

use hellojohn_api::PageOf;
use hellojohn_api::operations::audit::{AuditItem, AuditListQuery, ListAuditEvents};
use hellojohn_api::page::CountedPage;
use hellojohn_domain::audit::AccountAction;
use hellojohn_http::pages::table::ListTable;
use hellojohn_texts::device;
use serde_json::{Value, json};

use super::names::{UserNames, name_client};
use super::sentences::{RecordedAction, reason_text};
use crate::frame::api::ApiProblem;
use crate::frame::visit::Visit;

/// Fills the table with one page of events. It can be short and still have a next page.
pub(crate) async fn read_events(
    visit: &Visit,
    mut query: AuditListQuery,
    table: &mut ListTable,
) -> Result<(), ApiProblem> {
    query.quick = Some(true);
    let call = ListAuditEvents::call().query(&query).limit(table.limit()).cursor(table.cursor());
    let page = visit.read(call).await?;
    let rows = tell_events(visit, page).await;
    table.set_page(rows);
    Ok(())
}

/// The events as sentences.
pub(crate) async fn tell_events(visit: &Visit, page: PageOf<AuditItem>) -> CountedPage<Value> {
    let actions: Vec<_> = page.items.iter().map(action_of).collect();
    let names = UserNames::read(visit, &actions).await;
    let language = visit.requester.language;
    let row = |event: &AuditItem| {
        // The sentence of a login names no application, but the reason of a refusal can be the application's.
        let is_refused_login = event.action == AccountAction::Login.as_str() && event.reason.is_some();
        let refused_at = event.client_id.as_deref().filter(|_| is_refused_login);
        json!({
            "refused_at": refused_at.map(|client| [name_client(visit, &event.tenant_id, client)]),
            "sentence": action_of(event).tell(&names),
            "reason": event.reason.as_deref().map(|reason| reason_text(language, reason)),
            "device": event.user_agent.as_deref().map(|agent| device(language, Some(agent))),
            "event": event,
        })
    };
    CountedPage { items: page.items.iter().map(row).collect(), next_cursor: page.next_cursor, total: None }
}

pub(super) fn action_of(event: &AuditItem) -> RecordedAction<'_> {
    let (actor, target) =
        (event.actor.as_deref().unwrap_or_default(), event.target.as_deref().unwrap_or_default());
    // Its target is the session that stayed, or else the user.
    let keeps_session = event.action == AccountAction::LogoutAll.as_str() && !actor.ends_with(target);
    RecordedAction {
        tenant: &event.tenant_id,
        actor,
        action: &event.action,
        target,
        client: event.client_id.as_deref().unwrap_or_default(),
        variant: if keeps_session { "others" } else { event.outcome.as_str() },
    }
}
