//! The events that follow from logins and from writes to the control plane. The store writes the others.

use hellojohn_control::audit::{AuditRecord, RESTORE_ACTION};
use hellojohn_control::documents::Tenant;
use hellojohn_domain::audit::{MAX_NAME, truncate_visible};
use hellojohn_domain::control_plane::change_id::ChangeId;
use hellojohn_domain::events::{EventType, NewEvent};
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::audit::AuditRow;
use hellojohn_tasks::TaskContext;
use serde_json::json;

use super::{AccountAction, AccountEvent, AuditEvent, AuditOutcome};
use crate::user_store::UserStores;

impl UserStores {
    /// The events that are committed with an audit row, and its copies for log collectors.
    pub(crate) fn events_of_audit<E: AuditEvent>(&self, event: &E, row: &AuditRow) -> Vec<NewEvent> {
        let view = self.view();
        let tenant = event.tenant().and_then(|slug| view.tenant(slug)).map(|entry| &*entry.tenant);
        // The collectors for all tenants belong to other tenants.
        let mut events = self.audit_copies(&self.plane().whole_view(), tenant, || row.clone());
        events.extend(event.of_account().and_then(|event| self.event_of_account(event)));
        events
    }

    pub(crate) fn event_of_account(&self, event: &AccountEvent<'_>) -> Option<NewEvent> {
        let view = self.view();
        let settings = view
            .tenant(event.tenant)
            .map(|entry| &entry.tenant.settings)
            .filter(|settings| settings.has_events())?;
        match (event.action, event.outcome) {
            (AccountAction::Login, AuditOutcome::Ok) => Some(of_request(EventType::LoginSucceeded, event)),
            (AccountAction::Login | AccountAction::MfaChallenge, AuditOutcome::Refused(reason)) => {
                let mut failed = of_request(EventType::LoginFailed, event);
                failed.data["reason"] = reason.into();
                Some(failed)
            }
            (AccountAction::Refresh, AuditOutcome::Ok) if settings.has_refresh_events() => {
                Some(NewEvent { session_id: event.target, ..of_request(EventType::TokenRefreshed, event) })
            }
            (AccountAction::ChangePassword | AccountAction::ResetPassword, AuditOutcome::Ok) => {
                Some(NewEvent { data: json!({}), ..of_request(EventType::UserPasswordChanged, event) })
            }
            _ => None,
        }
    }

    /// The events of a write to the control plane, and its copies for log collectors.
    pub(crate) fn events_of_write(&self, record: &AuditRecord) -> Vec<NewEvent> {
        let view = self.view();
        let tenant = record.tenant.as_ref().and_then(|slug| view.tenant(slug)).map(|entry| &*entry.tenant);
        let tenant = tenant.filter(|tenant| tenant.created_at <= record.at);
        let mut events = self.audit_copies(&view, tenant, || record.into());
        events.extend(tenant.and_then(|tenant| Self::event_of_change(record, tenant)));
        if record.action == RESTORE_ACTION && record.tenant.is_none() {
            events.extend(
                view.tenants().values().filter_map(|entry| Self::event_of_change(record, &entry.tenant)),
            );
        }
        events
    }

    fn event_of_change(record: &AuditRecord, tenant: &Tenant) -> Option<NewEvent> {
        // An earlier record is that of a deleted tenant with the same slug.
        if !tenant.settings.has_events() || record.reason.is_some() || record.at < tenant.created_at {
            return None;
        }
        let event_type = match record.action.split_once('.')?.0 {
            "client" => EventType::ClientChanged,
            "scopes" => EventType::ScopesChanged,
            "keys" => EventType::KeysChanged,
            _ => EventType::TenantChanged,
        };
        let members = record.difference.iter().flat_map(|difference| &difference.members);
        let fields: Vec<String> =
            members.map(|member| truncate_visible(&member.path.join("."), MAX_NAME)).collect();
        let change_id = ChangeId::of(record).to_string();
        let data =
            json!({"action": record.action, "actor": record.actor, "change_id": change_id, "fields": fields});
        Some(NewEvent {
            client_id: record.target.clone().filter(|_| event_type == EventType::ClientChanged),
            correlation_id: Some(record.correlation_id.as_ref().unwrap_or(&record.request_id).clone()),
            ..NewEvent::new(&tenant.slug, event_type, None, data)
        })
    }
}

/// Reports what the audit does not know of a login. `factors` is its `amr`, if it has used a second factor or a passkey.
pub(crate) fn report_login(
    work: &mut UnitOfWork,
    login: &AccountEvent<'_>,
    factors: Option<&[String]>,
    is_new_device: bool,
) {
    if let Some(amr) = factors {
        work.report(|_| {
            let mut used = of_request(EventType::FactorUsed, login);
            used.data["amr"] = amr.into();
            used
        });
    }
    if is_new_device {
        work.report(|_| of_request(EventType::LoginNewDevice, login));
    }
}

fn of_request(event_type: EventType, event: &AccountEvent<'_>) -> NewEvent {
    let data = json!({"ip": event.requester.ip, "user_agent": event.requester.user_agent});
    NewEvent {
        client_id: event.client_id.map(str::to_owned),
        correlation_id: TaskContext::correlation_id().map(|id| id.to_string()),
        ..NewEvent::new(event.tenant, event_type, event.actor.map(|user| user.0), data)
    }
}
