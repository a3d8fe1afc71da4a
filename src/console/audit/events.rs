//! Reads audit events for the template `events`.

use hellojohn_api::PageOf;
use hellojohn_api::operations::audit::{AuditItem, AuditListQuery, ListAuditEvents};
use hellojohn_domain::audit::AccountAction;
use hellojohn_texts::device;
use serde::Serialize;

use super::names::UserNames;
use super::sentences::{RecordedAction, SentencePart, reason_text};
use crate::frame::api::ApiProblem;
use crate::frame::visit::Visit;

#[derive(Debug, Default, Serialize)]
pub(crate) struct EventList {
    pub(crate) items: Vec<EventLine>,
    pub(crate) next_cursor: Option<String>,
    shows_tenants: bool,
}

#[derive(Debug, Serialize)]
pub(crate) struct EventLine {
    sentence: Vec<SentencePart>,
    reason: Option<&'static str>,
    device: Option<String>,
    event: AuditItem,
}

/// One page of events. It can be short and still have a next page.
pub(crate) async fn read_events(
    visit: &Visit,
    mut query: AuditListQuery,
    limit: usize,
    cursor: &str,
) -> Result<EventList, ApiProblem> {
    query.quick = Some(true);
    let page = visit.read(ListAuditEvents::call().query(&query).limit(limit).cursor(cursor)).await?;
    let shows_tenants = query.tenant_id.is_none() && visit.rights().own_tenant().is_none();
    Ok(EventList { shows_tenants, ..tell_events(visit, page).await })
}

/// The events of one tenant as sentences.
pub(crate) async fn tell_events(visit: &Visit, page: PageOf<AuditItem>) -> EventList {
    let actions: Vec<_> = page.items.iter().map(action_of).collect();
    let names = UserNames::read(visit, &actions).await;
    let language = visit.requester.language;
    let line = |event: AuditItem| {
        let sentence = action_of(&event).tell(&names);
        let reason = event.reason.as_deref().map(|reason| reason_text(language, reason));
        let device = event.user_agent.as_deref().map(|agent| device(language, Some(agent)));
        EventLine { sentence, reason, device, event }
    };
    EventList {
        items: page.items.into_iter().map(line).collect(),
        next_cursor: page.next_cursor,
        shows_tenants: false,
    }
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
