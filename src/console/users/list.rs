//! The table of a tenant's users, and actions on the selected ones.

use std::collections::{BTreeMap, BTreeSet};

use hellojohn_api::PageOf;
use hellojohn_api::operations::groups::GroupMemberChange;
use hellojohn_api::operations::users::{
    DisableUser, EditUser, EnableUser, GetUser, SearchUsers, UserBody, UserFilter, UserPatch, UserSearchPage,
    UserSummary,
};
use hellojohn_control::documents::{Patch, SourceKind, source_name};
use hellojohn_domain::accounts::user::{UserId, UserStatus};
use hellojohn_domain::accounts::user_origin::UserOrigin;
use hellojohn_domain::values::typed_time::LocalCalendar;
use hellojohn_service::{AdminTask, Code, Error};
use serde::Serialize;
use serde_json::{Value, json};

use super::groups::{change_members, group_path};
use super::invite::{MAX_AT_ONCE, invite_selected, shows_links};
use super::offered_names::OfferedNames;
use crate::Shown;
use crate::frame::api::ApiProblem;
use crate::frame::visit::{Visit, VisitParts, go_to, with_query};

/// The parameters of the search, which the form names as the API does.
pub(crate) const FILTERS: [&str; 9] =
    ["q", "status", "role", "source", "origin", "mfa", "last_login_after", "last_login_before", "sort"];

/// A user, with what the templates derive from the account.
#[derive(Serialize)]
pub(crate) struct UserLine {
    pub(crate) account: UserBody,
    pub(crate) label: String,
    /// As applications receive it.
    username: Option<String>,
    name: String,
    /// The status, or `locked` during a lockout.
    state: UserStatus,
    pub(crate) summary: UserSummary,
}

impl UserLine {
    pub(crate) fn of(visit: &Visit, mut account: UserBody) -> Self {
        let summary = account.summary.take().unwrap_or_default();
        let is_locked_out = account.locked_until.is_some_and(|until| until > visit.app().clock.now());
        let names: Vec<_> =
            account.given_name.iter().chain(&account.family_name).map(String::as_str).collect();
        Self {
            label: account.label(),
            username: account.preferred_username().map(str::to_owned),
            name: names.join(" "),
            state: if is_locked_out && account.status == UserStatus::Active {
                UserStatus::Locked
            } else {
                account.status
            },
            account,
            summary,
        }
    }

    /// Without its summary.
    pub(crate) async fn read(visit: &Visit, id: &str) -> Result<Self, ApiProblem> {
        Ok(Self::of(visit, visit.read(GetUser::call(id).tenant(&visit.slug)).await?.user))
    }
}

#[derive(Serialize)]
struct UserTableView<'a> {
    page: PageOf<UserLine>,
    filters: BTreeMap<&'a str, &'a str>,
    query: &'a str,
    /// The query without the order.
    search: &'a str,
    total: Option<u64>,
    sources: BTreeSet<String>,
    has_organizations: bool,
    known: OfferedNames,
    add_to: &'a str,
    selected: Vec<&'a str>,
}

pub(crate) async fn list(visit: Visit) -> Shown {
    let mut problem = None;
    if visit.is_post() {
        match Box::pin(act_on_selected(&visit)).await {
            Ok(response) => return Ok(response),
            Err(refusal) => problem = Some(refusal),
        }
    }
    let entry = visit.tenant_entry().await?;
    let mut q = visit.value("q").to_owned();
    let found = match Box::pin(find_users(&visit, &mut q)).await {
        Err(refusal) if refusal.status == 400 => {
            problem = Some(refusal);
            UserSearchPage::default()
        }
        found => found?,
    };
    let line = |user| UserLine::of(&visit, user);
    let filters = FILTERS.map(|name| (name, if name == "q" { q.as_str() } else { visit.value(name) }));
    let query = with_query("", &filters);
    let search =
        with_query("", &filters.map(|(name, value)| (name, if name == "sort" { "" } else { value })));
    let kinds = SourceKind::ALL.into_iter().filter(|_| visit.rights().may(AdminTask::Read));
    let sources = kinds.flat_map(|kind| entry.tenant.source_ids(kind));
    let page = UserTableView {
        page: PageOf { items: found.items.into_iter().map(line).collect(), next_cursor: found.next_cursor },
        filters: filters.into(),
        query: query.trim_start_matches('?'),
        search: search.trim_start_matches('?'),
        total: found.total,
        sources: sources.map(|id| source_name(&id).to_owned()).collect(),
        has_organizations: entry.tenant.settings.organizations.is_some(),
        known: OfferedNames::of(&visit, &entry),
        add_to: visit.value("add_to"),
        selected: visit.values("user").collect(),
    };
    visit.show_again("people", page, problem.as_ref())
}

/// A text such as `acme.example` can begin an address or be a domain. If only the domain has users, `q` gets an `@`.
async fn find_users(visit: &Visit, q: &mut String) -> Result<UserSearchPage, ApiProblem> {
    let cursor = visit.value("cursor");
    let call =
        |text: &str| SearchUsers::call().tenant(&visit.slug).query(&filter_of(visit, text)).cursor(cursor);
    let found = visit.read(call(q.as_str())).await?;
    if found.total != Some(0) || !q.contains('.') || q.contains(['@', ' ']) {
        return Ok(found);
    }
    let domain = format!("@{q}");
    match visit.read(call(&domain)).await {
        Ok(of_domain) if of_domain.total != Some(0) => {
            *q = domain;
            Ok(of_domain)
        }
        Err(refusal) if refusal.status != 400 => Err(refusal),
        _ => Ok(found),
    }
}

/// The form has days where the API takes times, offers "invited" as a status, and has one field for text and domain.
fn filter_of(visit: &Visit, text: &str) -> UserFilter {
    let [_, mut status, role, source, origin, mfa, _, _, sort] = FILTERS.map(|name| visit.given(name));
    let mut q = Some(text.to_owned()).filter(|text| !text.is_empty());
    UserFilter {
        domain: q.take_if(|text| text.starts_with('@')),
        q,
        invited: status.take_if(|status| status == "invited").map(|_| true.to_string()),
        status,
        role,
        source,
        origin,
        mfa,
        last_login_after: visit.read_day_filter("last_login_after", LocalCalendar::period_start),
        last_login_before: visit.read_day_filter("last_login_before", LocalCalendar::period_start),
        sort,
        total: Some(true.to_string()),
        summary: Some(true.to_string()),
        quick: Some(true.to_string()),
        ..UserFilter::default()
    }
}

async fn act_on_selected(visit: &Visit) -> Shown {
    visit.rights().check_task(AdminTask::ManageUsers)?;
    let ids: Vec<UserId> = visit.values("user").filter_map(|id| id.parse().ok()).collect();
    if ids.len() > MAX_AT_ONCE {
        return Err(
            Error::bad_input(Code::InvalidParameter, format!("select at most {MAX_AT_ONCE} users")).into()
        );
    }
    let back = |done: &str| {
        let mut query = FILTERS.map(|name| (name, visit.value(name))).to_vec();
        query.extend([("cursor", visit.value("cursor")), ("done", done)]);
        with_query(&visit.tenant_page("/people"), &query)
    };
    match visit.value("do") {
        _ if ids.is_empty() => go_to(&back("users_none")),
        "invite" => invite_selected(visit, &ids).await,
        "ask" => visit.show("disable_users", json!({"selected": ids, "cancel": back("")})),
        step @ ("disable" | "enable") => {
            // "Select all" must not lock the visitor out.
            let own = visit.user.as_ref().and_then(|user| user.login.as_ref()).map(|login| login.user.id);
            for id in ids {
                if Some(id) != own {
                    match step {
                        "disable" => visit.send(DisableUser::call(&id).tenant(&visit.slug)).await?,
                        _ => visit.send(EnableUser::call(&id).tenant(&visit.slug)).await?,
                    };
                }
            }
            go_to(&back(&format!("users_{step}")))
        }
        step @ ("origin_tenant" | "origin_organization") => {
            let origin = if step == "origin_tenant" { UserOrigin::Tenant } else { UserOrigin::Organization };
            Box::pin(set_origins(visit, &ids, origin)).await?;
            go_to(&back("users_origin"))
        }
        _ => {
            let group = visit.value("add_to");
            let change = GroupMemberChange { add: ids, keep_expiry: true, ..GroupMemberChange::default() };
            change_members(visit, group, &change).await?;
            go_to(&visit.tenant_page(&format!("{}?done=saved", group_path(group))))
        }
    }
}

async fn set_origins(visit: &Visit, ids: &[UserId], origin: UserOrigin) -> Result<(), ApiProblem> {
    let patch = UserPatch { origin: Patch::Set(origin), ..UserPatch::default() };
    for id in ids {
        visit.send(EditUser::call(id).tenant(&visit.slug).body(&patch)).await?;
    }
    Ok(())
}

/// Whether the form locks users out, changes their origin, or asks for links that open their accounts.
pub(crate) fn changes_access(visit: &VisitParts, body: &Value) -> bool {
    matches!(visit.value("do"), "disable" | "origin_tenant" | "origin_organization")
        || shows_links(visit, body)
}
