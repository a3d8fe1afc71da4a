//! Puts the calls of the API into words, for a confirmation and for a form that waits for a login.
//!
//! A write of users or organizations is described from its call, before it is made. A new operation that names neither a user nor
//! an organization in its path needs a branch in [`VisitParts::describe_write`].

use hellojohn_api::json::from_value;
use hellojohn_api::operations::bulk_actions::StartBulkAction;
use hellojohn_api::operations::clients::PutClient;
use hellojohn_api::operations::groups::{ChangeGroupMembers, GroupMemberChange, PutGroup};
use hellojohn_api::operations::organization_invitations::{
    InviteToOrganization, WithdrawOrganizationInvitation,
};
use hellojohn_api::operations::organizations::{
    CreateOrganization, EditOrganization, OrganizationMemberChange, PutOrganizationMember,
    RemoveOrganizationMember,
};
use hellojohn_api::operations::rbac::{ChangeUserRoles, RoleChange, RoleExpiryChange, SetUserRoleExpiry};
use hellojohn_api::operations::tenants::PutTenant;
use hellojohn_api::operations::users::{EditUser, GetUser, InviteUser};
use hellojohn_api::{Operation as _, UntypedCall};
use hellojohn_control::Timestamp;
use hellojohn_control::documents::Tenant;
use hellojohn_control::field;
use hellojohn_domain::runtime::mutex::lock;
use hellojohn_texts::{fill, text};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::api::path_value;
use super::visit::VisitParts;
use crate::audit::changes::label_of_change;

/// Most names and sentences together.
const MAX_PARTS: usize = 6;
/// Most bytes of them, so that they fit into a cookie.
const MAX_BYTES: usize = 900;

/// The fields of a user's patch and of an organization's, with the texts of their labels.
const USER_LABELS: &[(&str, &str)] = &[
    ("email", "console_email"),
    ("given_name", "console_given_name"),
    ("family_name", "console_family_name"),
    ("custom", "console_nav_attributes"),
];
const ORGANIZATION_LABELS: &[(&str, &str)] = &[
    ("name", "console_form_name"),
    ("require", "console_login_rule"),
    ("custom", "console_organization_plan"),
    ("max_members", "console_organization_max_members"),
    ("allow_impersonation", "console_organization_allow_impersonation"),
    ("logo_url", "console_organization_logo_url"),
    ("self_service_sso", "console_organization_self_service"),
];

/// What the writes of one request change, in the visitor's language. It has no value of a field, and so no secret.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct WriteSummary {
    /// The labels of fields, or the names of what a step concerns.
    names: Vec<String>,
    sentences: Vec<EffectSentence>,
    /// Whether some were left out.
    has_more: bool,
    /// Where the change can be reverted.
    pub(super) revert_url: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct EffectSentence {
    /// Without its full stop.
    text: String,
    until: Option<Timestamp>,
}

impl WriteSummary {
    pub(super) fn add_name(&mut self, name: String) {
        if !self.names.contains(&name) && self.make_room(&name) {
            self.names.push(name);
        }
    }

    fn add_sentence(&mut self, text: String, until: Option<Timestamp>) {
        if self.make_room(&text) {
            self.sentences.push(EffectSentence { text, until });
        }
    }

    pub(super) fn append(&mut self, other: Self) {
        for name in other.names {
            self.add_name(name);
        }
        for EffectSentence { text, until } in other.sentences {
            self.add_sentence(text, until);
        }
        self.has_more |= other.has_more;
    }

    /// Whether this text fits. If not, the summary notes that it is incomplete.
    fn make_room(&mut self, text: &str) -> bool {
        // The cookie has the text in JSON within JSON.
        let size = |text: &str| text.len() + 3 * text.matches(['"', '\\']).count();
        let own = self.names.iter().chain(self.sentences.iter().map(|sentence| &sentence.text));
        let sizes: Vec<usize> = own.map(|own| size(own.as_str())).collect();
        let fits = sizes.len() < MAX_PARTS && sizes.iter().sum::<usize>() + size(text) <= MAX_BYTES;
        self.has_more |= !fits;
        fits
    }
}

impl VisitParts {
    /// Empty for a read, and for a write to the control plane, whose record says what it has changed.
    pub(super) async fn describe_write(&self, call: &UntypedCall) -> WriteSummary {
        let mut summary = WriteSummary::default();
        // A form that writes many users must not read each of them for its confirmation.
        let is_full = lock(&self.summary).has_more;
        if is_full || !call.spec.verb.mutates() {
            return summary;
        }
        if let Some(id) = path_value(call, "{user_id}") {
            if call.is_of(InviteUser::SPEC) {
                // The email address says where the link goes.
                let found = self.read(GetUser::call(id.as_str()).tenant(&self.slug)).await;
                summary.add_name(found.map_or(id, |found| found.user.label()));
            } else {
                let user = self.name_user(&id).await;
                self.describe_write_of_user(&mut summary, call, user);
            }
        } else if call.is_of(ChangeGroupMembers::SPEC) {
            let GroupMemberChange { add, remove, until, .. } = from_value(&call.body).unwrap_or_default();
            let group = path_value(call, "{name}").unwrap_or_default();
            for (users, is_added) in [(add, true), (remove, false)] {
                for id in users {
                    if !summary.has_more {
                        let user = self.name_user(&id.to_string()).await;
                        summary.add_sentence(
                            self.word_role(&user, &group, is_added),
                            until.filter(|_| is_added),
                        );
                    }
                }
            }
        } else if call.is_of(StartBulkAction::SPEC) {
            self.describe_bulk_action(&mut summary, &call.body);
        } else if call.is_of(InviteToOrganization::SPEC) {
            let email = call.body["email"].as_str().unwrap_or_default();
            summary.add_sentence(self.word_effect("console_effect_invited", email, ""), None);
        } else if call.is_of(WithdrawOrganizationInvitation::SPEC) {
            summary.add_sentence(self.word_effect("console_effect_withdrawn", "", ""), None);
        } else if call.is_of(CreateOrganization::SPEC) {
            summary.add_name(call.body["name"].as_str().unwrap_or_default().to_owned());
        } else if let Some(organization) = path_value(call, "{organization}")
            && !(call.is_of(EditOrganization::SPEC)
                && self.name_fields(&mut summary, call, ORGANIZATION_LABELS))
        {
            summary.add_name(organization);
        }
        summary
    }

    /// The fields of a patch of a tenant, a group or a client that is not written yet.
    pub(super) fn describe_patch(&self, call: &UntypedCall) -> WriteSummary {
        let (mut summary, mut paths) = (WriteSummary::default(), Vec::new());
        let group = path_value(call, "{name}").filter(|_| call.is_of(PutGroup::SPEC));
        let (action, above) = match group {
            Some(name) => ("tenant.put", field!(Tenant.settings.groups[&name]).dotted()),
            None if call.is_of(PutTenant::SPEC) => ("tenant.put", String::new()),
            None if call.is_of(PutClient::SPEC) => ("client.put", String::new()),
            None => return summary,
        };
        list_paths(&call.body, &above, &mut paths);
        for path in paths {
            summary.add_name(label_of_change(self.requester.language, action, &path));
        }
        summary
    }

    fn describe_write_of_user(&self, summary: &mut WriteSummary, call: &UntypedCall, user: String) {
        if call.is_of(ChangeUserRoles::SPEC) {
            let RoleChange { add, remove, until, .. } = from_value(&call.body).unwrap_or_default();
            for role in &add {
                summary.add_sentence(self.word_role(&user, role.as_str(), true), until);
            }
            for role in &remove {
                summary.add_sentence(self.word_role(&user, role.as_str(), false), None);
            }
        } else if call.is_of(SetUserRoleExpiry::SPEC) {
            let RoleExpiryChange { until, .. } = from_value(&call.body).unwrap_or_default();
            let role = path_value(call, "{role}").unwrap_or_default();
            summary.add_sentence(self.word_role(&user, &role, true), until);
        } else if call.is_of(PutOrganizationMember::SPEC) {
            let OrganizationMemberChange { roles, .. } = from_value(&call.body).unwrap_or_default();
            let name = if roles.is_empty() { "console_effect_member" } else { "console_effect_member_as" };
            summary.add_sentence(self.word_effect(name, &user, &roles.join(", ")), None);
        } else if call.is_of(RemoveOrganizationMember::SPEC) {
            summary.add_sentence(self.word_effect("console_effect_no_member", &user, ""), None);
        } else if call.is_of(EditUser::SPEC) {
            let has_fields = self.name_fields(summary, call, USER_LABELS);
            if let Some(expiry) = call.body.get("expires_at") {
                let name =
                    if expiry.is_null() { "console_effect_no_expiry" } else { "console_effect_expiry" };
                summary.add_sentence(self.word_effect(name, &user, ""), from_value(expiry).ok());
            } else if !has_fields && call.body.as_object().is_some_and(|fields| !fields.is_empty()) {
                summary.add_name(user);
            }
        } else {
            summary.add_name(user);
        }
    }

    /// Names the action and no user, because only its result tells whom it skips.
    fn describe_bulk_action(&self, summary: &mut WriteSummary, body: &Value) {
        if body["dry_run"] == true {
            return;
        }
        let label = format!("console_bulk_kind_users_{}", body["action"].as_str().unwrap_or_default());
        let subject = body["group"].as_str().or(body["organization"].as_str()).unwrap_or_default();
        summary.add_name(fill(self.requester.language, &label, &[("name", subject)]));
        if let Ok(until) = from_value::<Timestamp>(&body["until"]) {
            summary.add_sentence(self.word_effect("console_effect_bulk_expiry", "", ""), Some(until));
        }
    }

    /// Adds the labels of those of these fields that the call sets. False if it sets none.
    fn name_fields(&self, summary: &mut WriteSummary, call: &UntypedCall, labels: &[(&str, &str)]) -> bool {
        let mut has_any = false;
        for (_, label) in labels.iter().filter(|(field, _)| call.body.get(*field).is_some()) {
            summary.add_name(text(self.requester.language, label).to_owned());
            has_any = true;
        }
        has_any
    }

    fn word_role(&self, user: &str, role: &str, is_added: bool) -> String {
        let view = self.app().control_plane.plane().view();
        let entry = self.tenant().ok().and_then(|slug| view.tenant(&slug).cloned());
        let name =
            match (entry.is_some_and(|entry| entry.tenant.settings.groups.contains_key(role)), is_added) {
                (true, true) => "console_effect_in_group",
                (true, false) => "console_effect_not_in_group",
                (false, true) => "console_effect_role",
                (false, false) => "console_effect_no_role",
            };
        let label =
            role.strip_prefix("sys:").map(|own| format!("console_sys_role_{}", own.replace('-', "_")));
        let label =
            label.map(|label| text(self.requester.language, &label)).filter(|label| !label.is_empty());
        self.word_effect(name, user, label.unwrap_or(role))
    }

    fn word_effect(&self, name: &str, user: &str, role: &str) -> String {
        fill(self.requester.language, name, &[("user", user), ("role", role)])
    }

    /// The user's name, or else how they log in. The id stands for a user who cannot be read.
    async fn name_user(&self, id: &str) -> String {
        let Ok(found) = self.read(GetUser::call(id).tenant(&self.slug)).await else { return id.to_owned() };
        found.user.name().unwrap_or_else(|| found.user.label())
    }
}

/// The paths of the values in a patch, with dots.
fn list_paths(value: &Value, path: &str, paths: &mut Vec<String>) {
    match value.as_object().filter(|fields| !fields.is_empty()) {
        Some(fields) => {
            for (name, value) in fields {
                list_paths(value, format!("{path}.{name}").trim_start_matches('.'), paths);
            }
        }
        None if path.is_empty() => {}
        None => paths.push(path.to_owned()),
    }
}
