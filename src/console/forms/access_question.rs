//! Asks before a write by which users gain or lose access, or that locks administrators out.
//!
//! The question takes the place of the page that the form would have led to. It carries the form, encrypted because that can
//! hold secrets. So no page needs code of its own for it.

use std::net::IpAddr;
use std::sync::atomic::Ordering;

use axum::http::StatusCode;
use hellojohn_api::json::from_value;
use hellojohn_api::operations::clients::PutClient;
use hellojohn_api::operations::groups::{DeleteGroup, PutGroup};
use hellojohn_api::operations::rbac::{ChangeUserRoles, RoleChange};
use hellojohn_api::operations::tenants::PutTenant;
use hellojohn_api::operations::users::{DeleteUser, DisableUser};
use hellojohn_api::{Operation as _, UntypedCall};
use hellojohn_control::documents::{Client, LoginRequirement, Tenant};
use hellojohn_control::{ClientId, field};
use hellojohn_domain::control_plane::predicted_access::PredictedAccess;
use hellojohn_domain::roles::role::Role;
use hellojohn_service::access::AccountLoss;
use hellojohn_service::control_plane::DraftedChange;
use hellojohn_service::{Code, Error};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use crate::Shown;
use crate::frame::api::ApiProblem;
use crate::frame::visit::{TIME_TO_FILL_IN, VisitParts};

/// The hidden fields that carry the form.
const CARRIED: &str = "confirmed_form";
/// Characters in one of them. An encrypted value has a limit, which a long form exceeds.
const PART_LENGTH: usize = 1500;

/// What the visitor must confirm.
#[derive(Debug)]
pub(crate) struct AccessQuestion {
    predicted: PredictedAccess,
    /// The visitor's IP address, if new networks leave it out. The prediction assumes an allowed network.
    excluded_ip: Option<IpAddr>,
}

impl VisitParts {
    /// Stops a write that needs the question, and notes the question for [`Self::show_question`].
    pub(crate) async fn ask_before(&self, call: &UntypedCall) -> Result<(), ApiProblem> {
        // A form that has written already cannot be sent again.
        if self.is_confirmed || self.written.load(Ordering::Relaxed) > 0 {
            return Ok(());
        }
        let (Some(change), Some(user), Ok(slug)) = (drafted_change(call), &self.user, self.tenant()) else {
            return Ok(());
        };
        self.check_write(&call.body).await?;
        let (app, ip) = (self.app(), self.requester.ip);
        let excluded_ip = excludes_ip(&change, ip, user.principal.tenant == slug.as_str()).then_some(ip);
        match Box::pin(app.control_plane.predict_access(&user.principal, &slug, change)).await {
            Ok(predicted) if excluded_ip.is_some() || !predicted.is_unchanged() => {
                self.question.get_or_init(|| AccessQuestion { predicted, excluded_ip });
                Err(ApiProblem { status: StatusCode::CONFLICT, body: None })
            }
            // The write itself says what is wrong with it.
            Ok(_) | Err(_) => Ok(()),
        }
    }

    pub(crate) fn show_question(&self, question: &AccessQuestion) -> Shown {
        let AccessQuestion { predicted, excluded_ip } = question;
        let form: Vec<char> = json!(self.posted()).to_string().chars().collect();
        let parts: Option<Vec<String>> = form
            .chunks(PART_LENGTH)
            .map(|part| self.seal_for_form(CARRIED, &String::from_iter(part), TIME_TO_FILL_IN))
            .collect();
        let parts = parts.ok_or_else(|| Error::internal("cannot encrypt a form"))?;
        let page =
            json!({"predicted": predicted, "excluded_ip": excluded_ip, "parts": parts, "back": self.here()});
        self.show("access_question", page)
    }

    /// The form that the visitor has confirmed, if this request is the answer to the question.
    pub(crate) fn read_confirmed_form(&self) -> Result<Option<Vec<(String, String)>>, Error> {
        let mut form = String::new();
        for (_, part) in self.posted().iter().filter(|(name, _)| name == CARRIED) {
            form.push_str(self.open_from_form(CARRIED, part).ok_or(Code::CsrfRefused)?.expose());
        }
        if form.is_empty() {
            return Ok(None);
        }
        serde_json::from_str(&form).map(Some).map_err(|_| Code::CsrfRefused.into())
    }
}

/// `None` for a call that cannot change who gets in.
fn drafted_change(call: &UntypedCall) -> Option<DraftedChange> {
    let body = &call.body;
    if call.is_of(PutTenant::SPEC) && Tenant::patch_class(body).needs_recent_login() {
        tenant_change(body)
    } else if call.is_of(PutGroup::SPEC) || call.is_of(DeleteGroup::SPEC) {
        // A deletion has no body, and `null` in a patch deletes.
        let name = path_value(call, "{name}")?;
        tenant_change(&field!(Tenant.settings.groups[&name]).patch(body.clone()))
    } else if call.is_of(PutClient::SPEC) && Client::patch_class(body).needs_recent_login() {
        let client_id = ClientId::parse(&path_value(call, "{client_id}")?).ok()?;
        Some(DraftedChange::Client(client_id, Box::new(from_value(body).ok()?)))
    } else if call.is_of(DisableUser::SPEC) || call.is_of(DeleteUser::SPEC) {
        account_change(call, AccountLoss::Everything)
    } else if call.is_of(ChangeUserRoles::SPEC) {
        let RoleChange { remove, .. } = from_value(body).ok()?;
        if remove.iter().any(Role::is_system) {
            account_change(call, AccountLoss::Roles(remove))
        } else {
            None
        }
    } else {
        None
    }
}

/// Whether the change sets the networks of a tenant or a client, and leaves this IP address out.
fn excludes_ip(change: &DraftedChange, ip: IpAddr, is_own_tenant: bool) -> bool {
    let rule = match change {
        // The write itself refuses a rule that locks its author out.
        DraftedChange::Tenant(input) if !is_own_tenant => {
            input.settings.as_set().and_then(|settings| settings.require.as_set())
        }
        DraftedChange::Client(_, patch) => patch.require.as_set(),
        DraftedChange::Tenant(_) | DraftedChange::Account(..) => None,
    };
    rule.is_some_and(|rule| !LoginRequirement::default().merged(rule).allows_ip(Some(ip)))
}

fn tenant_change(patch: &Value) -> Option<DraftedChange> {
    Some(DraftedChange::Tenant(Box::new(from_value(patch).ok()?)))
}

fn account_change(call: &UntypedCall, loss: AccountLoss) -> Option<DraftedChange> {
    Some(DraftedChange::Account(path_value(call, "{user_id}")?.parse().ok()?, loss))
}

/// What the call has at this place of its operation's path.
fn path_value(call: &UntypedCall, place: &str) -> Option<String> {
    let mut segments = call.spec.path.split('/').zip(call.target.split(['/', '?']));
    let (_, value) = segments.find(|(declared, _)| *declared == place)?;
    Some(percent_decode_str(value).decode_utf8().ok()?.into_owned())
}
