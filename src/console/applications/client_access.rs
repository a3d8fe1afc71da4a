//! The tab Access: who may use an application and which groups it receives, above the users whom that lets in.
//!
//! In both fields an empty list means the opposite of no list. The general editor cannot tell the two apart.

use std::collections::BTreeSet;

use hellojohn_api::operations::clients::PutClient;
use hellojohn_control::documents::{Client, ClientAccess, TenantSettings};
use hellojohn_control::field;
use hellojohn_control::format::ORIGINS_FORMAT;
use hellojohn_service::{Error, WriteCondition};
use serde::Serialize;
use serde_json::{Value, json};

use super::allowed_users::read_below_rule;
use super::pages::OpenApplication;
use crate::Shown;
use crate::frame::api::ApiProblem;
use crate::frame::finder::NameKind;
use crate::frame::visit::{Visit, go_to};
use crate::sources::logins::WhoRegisters;

/// The value `rule` of templates.
#[derive(Serialize)]
pub(super) struct AccessChoice<'a> {
    who: &'a str,
    allow: BTreeSet<&'a str>,
    contact: Option<&'a str>,
    /// Whether the accounts that organizations created are refused. `None` if the form does not ask.
    excludes: Option<bool>,
    receives: &'a str,
    visible: BTreeSet<&'a str>,
}

impl<'a> AccessChoice<'a> {
    pub(crate) fn typed(visit: &'a Visit) -> Self {
        Self {
            // A box without a tick is not sent, so a hidden field says that the form has it.
            excludes: visit.given("asks_exclusion").map(|_| !visit.value("excludes").is_empty()),
            who: visit.value("who"),
            allow: visit.role_names("chosen"),
            contact: Some(visit.value("contact")).filter(|contact| !contact.is_empty()),
            receives: visit.value("receives"),
            visible: visit.role_names("visible"),
        }
    }

    /// For a new application. Where strangers can register, the administrator must choose. It has no organizations yet, so
    /// it counts as internal.
    pub(super) fn proposed(visit: &'a Visit, settings: &TenantSettings) -> Self {
        // An owner's invitation registers a user, too. During an upgrade such accounts cannot be excluded yet.
        let is_closed = matches!(WhoRegisters::of(settings), WhoRegisters::Nobody)
            && (settings.organizations.is_none() || asks_exclusion(visit, settings));
        let who = if is_closed && !visit.is_post() { "everybody" } else { visit.value("who") };
        let typed = Self::typed(visit);
        let excludes =
            if visit.is_post() { typed.excludes } else { asks_exclusion(visit, settings).then_some(true) };
        Self { who, excludes, ..typed }
    }

    fn stored(visit: &Visit, open: &'a OpenApplication) -> Self {
        let Client { access, visible_groups, exclude_organization_accounts: excludes, .. } = &*open.client;
        Self {
            excludes: (*excludes || asks_exclusion(visit, &open.entry.tenant.settings)).then_some(*excludes),
            who: if access.is_none() { "everybody" } else { "only" },
            allow: access.iter().flat_map(|access| &access.allow).map(String::as_str).collect(),
            contact: access.as_ref().and_then(|access| access.contact.as_deref()),
            receives: if visible_groups.is_none() { "all" } else { "only" },
            visible: visible_groups.iter().flatten().map(String::as_str).collect(),
        }
    }

    /// Writes who may use the application into a client's patch.
    pub(crate) fn add_to(&self, patch: &mut Value, stored: Option<&ClientAccess>) -> Result<(), Error> {
        field!(Client.access).set(patch, self.to_patch(stored)?);
        if let Some(excludes) = self.excludes {
            field!(Client.exclude_organization_accounts).set(patch, json!(excludes));
        }
        Ok(())
    }

    /// The field `access` of a patch. Only the explicit choice opens an application to everybody.
    fn to_patch(&self, stored: Option<&ClientAccess>) -> Result<Value, Error> {
        let is_stored = |name: &&str| stored.is_some_and(|stored| stored.allow.iter().any(|own| own == name));
        // A visitor who adds a group expects a restriction.
        if self.who == "only" || !self.allow.iter().all(is_stored) {
            let mut access = field!(ClientAccess.allow).patch(json!(self.allow));
            field!(ClientAccess.contact).set(&mut access, json!(self.contact));
            Ok(access)
        } else if self.who == "everybody" {
            Ok(Value::Null)
        } else {
            Err(Error::invalid_field(
                "access",
                "invalid_value",
                "choose either everybody, or only the selected groups and roles",
            ))
        }
    }
}

pub(super) fn asks_exclusion(visit: &Visit, settings: &TenantSettings) -> bool {
    settings.organizations.is_some() && visit.app().control_plane.plane().view().format() >= ORIGINS_FORMAT
}

pub(crate) async fn edit(visit: Visit) -> Shown {
    let mut problem = None;
    if visit.is_post() {
        match Box::pin(save(&visit)).await {
            Ok(()) => return go_to(&format!("{}?done=saved", visit.parts.uri.path())),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let open = OpenApplication::read(&visit).await?;
    let rule =
        if visit.is_post() { AccessChoice::typed(&visit) } else { AccessChoice::stored(&visit, &open) };
    // Below a refused form, the list would not be that of the rule above it.
    let users = if visit.is_post() { None } else { Box::pin(read_below_rule(&visit, &open)).await };
    let values = json!({"form": {"revision": open.client.revision}, "rule": rule, "users": users});
    open.show_tab(&visit, "access", values, problem.as_ref())
}

async fn save(visit: &Visit) -> Result<(), ApiProblem> {
    let (open, choice) = (OpenApplication::read(visit).await?, AccessChoice::typed(visit));
    let mut patch = json!({});
    choice.add_to(&mut patch, open.client.access.as_ref())?;
    let mut groups = visit.check_names_in(NameKind::GroupOrRole, "chosen").await?;
    match choice.receives {
        "all" => field!(Client.visible_groups).set(&mut patch, Value::Null),
        "only" => {
            let stored = AccessChoice::stored(visit, &open).visible;
            let added: Vec<_> = choice.visible.difference(&stored).map(|&name| ("visible", name)).collect();
            groups.extend(visit.check_names(NameKind::Group, &added).await?);
            field!(Client.visible_groups).set(&mut patch, json!(choice.visible));
        }
        _ => {}
    }
    let call = PutClient::call(&visit.slug, &visit.id).patch(patch);
    let condition = WriteCondition::Revision(visit.value("revision").parse().unwrap_or(0));
    visit.call(call.untyped, condition).await?;
    visit.create_groups(&groups).await
}
