//! Everything about one user.

use std::collections::BTreeMap;

use hellojohn_api::FieldError;
use hellojohn_api::operations::api_keys::{ApiKeyBody, ListUserApiKeys};
use hellojohn_api::operations::audit::AuditListQuery;
use hellojohn_api::operations::consents::{ConsentBody, ListUserConsents, UserConsentFilter};
use hellojohn_api::operations::help_desk::{ListUserHistory, ListUserTerms};
use hellojohn_api::operations::organizations::{ListUserOrganizations, UserOrganization};
use hellojohn_api::operations::rbac::{
    AccessQuery, ChangeUserRoles, GetUserAccess, GetUserRoles, RoleChange, UserAccess,
};
use hellojohn_api::operations::users::{
    AccountLink, EditUser, GetUserMfa, ListUserLinks, ListUserPasskeys, ListUserSessions, SessionBody,
    UserPasskey, UserPatch,
};
use hellojohn_api::page::{CountedPage, MAX_LIMIT};
use hellojohn_control::documents::{Patch, TenantRole};
use hellojohn_control::{TenantEntry, Timestamp};
use hellojohn_domain::accounts::terms::UserTerms;
use hellojohn_domain::login::first_factor::is_impersonation;
use hellojohn_domain::roles::role::Role;
use hellojohn_http::pages::frame::attribute_fields::{
    AttributeForm, AttributeOffer, SHOWN, read_attribute_patch,
};
use hellojohn_http::pages::table::{ListLayout, ListTable};
use hellojohn_service::sessions::offers_api_keys;
use hellojohn_service::{AdminRights, AdminTask, Error};
use hellojohn_texts::{device, text};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::groups::find_user;
use super::impersonate::read_impersonations;
use super::list::UserLine;
use super::user_mails::{MailList, read_mails};
use crate::Shown;
use crate::applications::access_lists::read_first_applications;
use crate::audit::events::{read_events, tell_events};
use crate::audit::names::name_client;
use crate::forms::day_picker::read_expiry;
use crate::forms::new_names::AS_GROUP;
use crate::frame::api::{ApiProblem, ApiReply, segment};
use crate::frame::finder::NameKind;
use crate::frame::visit::{Visit, VisitParts, go_to};

/// Rows on a page of the events or the sessions.
const LATEST: usize = 15;

const TABS: [&str; 4] = ["profile", "access", "security", "history"];

#[derive(Serialize)]
struct UserView<'a> {
    tabs: [&'static str; 4],
    tab: &'static str,
    user: UserLine,
    attributes: AttributeForm<'a>,
    attribute_labels: BTreeMap<String, &'a str>,
    sessions: ListTable,
    factors: Vec<String>,
    passkeys: Vec<UserPasskey>,
    api_keys: Vec<ApiKeyBody>,
    offers_api_keys: bool,
    links: Vec<AccountLink>,
    impersonations: Vec<Value>,
    mails: MailList,
    /// `None` in a tenant without terms.
    terms: Option<UserTerms>,
    roles: Vec<Role>,
    /// Those of them that are groups.
    groups: Vec<Role>,
    roles_expire_at: BTreeMap<String, Timestamp>,
    /// The role and the expiries of a refused form.
    typed: BTreeMap<&'static str, &'a str>,
    organizations: Vec<UserOrganization>,
    has_organizations: bool,
    consents: Vec<ConsentBody>,
    events: ListTable,
    /// The application that the visitor has asked about, the answer, and the groups that it allows.
    check: &'a str,
    access: Option<UserAccess>,
    allowed: Vec<String>,
    applications: Option<ListTable>,
    has_applications: bool,
    /// Whether the tenant has logins with a password.
    has_passwords: bool,
    /// Such a user gets no recovery link.
    is_administrator: bool,
    /// The visitor's rights over this user.
    may_help: bool,
    may_manage: bool,
    may_impersonate: bool,
    may_end_impersonation: bool,
}

/// Shows a user, and takes the forms that change their profile, attributes and roles.
pub(crate) async fn show(visit: Visit) -> Shown {
    let (id, mut problem) = (segment(&visit.id), None);
    let entry = visit.tenant_entry().await?;
    let posted = visit.posted().iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let custom = read_attribute_patch(&entry.tenant, posted);
    if visit.is_post() {
        match Box::pin(change(&visit, &entry, &custom)).await {
            Ok(_) => {
                return go_to(
                    &visit.tenant_page(&format!("/people/{id}?tab={}&done=saved", choose_tab(&visit))),
                );
            }
            Err(refusal) => problem = Some(refusal),
        }
    }
    let body = problem.as_ref().and_then(|problem| problem.body.as_ref());
    let errors = body.map_or_default(|body| body.errors.as_slice());
    let page = Box::pin(read_page(&visit, &visit.id, &entry, (&custom, errors))).await?;
    visit.show_again("person", page, problem.as_ref())
}

fn is_role_form(visit: &Visit) -> bool {
    visit.values("email").next().is_none() && visit.value(SHOWN).is_empty()
}

/// The tab of the posted form, or the one that the query names or fills.
fn choose_tab(visit: &Visit) -> &'static str {
    if visit.is_post() {
        return if is_role_form(visit) { "access" } else { "profile" };
    }
    let filled = [("check", "access"), ("cursor", "security")];
    let filled = filled.into_iter().find(|(parameter, _)| !visit.value(parameter).is_empty());
    TABS.into_iter().find(|tab| *tab == visit.value("tab")).or(filled.map(|(_, tab)| tab)).unwrap_or(TABS[0])
}

/// The console shows a `sys:` role by its label. A plain role of that name would look the same and give no rights.
fn refuse_role_labels(visit: &Visit, entry: &TenantEntry) -> Result<(), Error> {
    let typed = visit.role_names("add");
    for role in
        ["admin", "tenant-admin", "tenant-users", "tenant-support", "tenant-auditor", "tenant-impersonator"]
    {
        let label = text(visit.requester.language, &format!("console_sys_role_{}", role.replace('-', "_")));
        let is_group = entry.tenant.settings.groups.contains_key(label)
            || visit.new_names().get(label) == Some(&AS_GROUP);
        if typed.contains(label) && !is_group {
            visit.rights().check_task(AdminTask::ManageUsers)?;
            let why = format!(
                "{label} gives no rights in the console; enter sys:{role} for those, or first create a group of this name"
            );
            return Err(Error::invalid_field("add", "invalid", why));
        }
    }
    Ok(())
}

async fn change(
    visit: &Visit,
    entry: &TenantEntry,
    custom: &Map<String, Value>,
) -> Result<ApiReply, ApiProblem> {
    let id = visit.id.as_str();
    if is_role_form(visit) {
        refuse_role_labels(visit, entry)?;
        let roles = |name| visit.parse_field(name, &json!(visit.role_names(name)));
        let change = RoleChange {
            add: roles("add")?,
            remove: roles("remove")?,
            until: read_expiry(visit, "until")?,
            keep_expiry: visit.value("until").is_empty(),
            by_email: false,
        };
        let groups = visit.check_names_in(NameKind::GroupOrRole, "add").await?;
        let call = ChangeUserRoles::call(id).tenant(&visit.slug).body(&change);
        visit.check_ahead(&call.untyped).await?;
        Box::pin(visit.create_groups(&groups)).await?;
        return visit.send(call).await;
    }
    let [email, given_name, family_name] = ["email", "given_name", "family_name"].map(|name| {
        if visit.value(name) == visit.value(&format!("was.{name}")) {
            Patch::Keep
        } else {
            visit.given(name).map_or(Patch::Clear, Patch::Set)
        }
    });
    let custom = if custom.is_empty() { Patch::Keep } else { Patch::Set(custom.clone()) };
    let expires_at = if changes_expiry(visit) {
        read_expiry(visit, "expires_at")?.map_or(Patch::Clear, Patch::Set)
    } else {
        Patch::Keep
    };
    let patch = UserPatch { email, given_name, family_name, custom, expires_at, ..UserPatch::default() };
    visit.send(EditUser::call(id).tenant(&visit.slug).body(&patch)).await
}

async fn read_page<'a>(
    visit: &'a Visit,
    id: &str,
    entry: &'a TenantEntry,
    refused: (&Map<String, Value>, &[FieldError]),
) -> Result<UserView<'a>, ApiProblem> {
    let mut user = UserLine::read(visit, id).await?;
    if !user.account.has_password && user.account.last_login_at.is_none() {
        user.summary =
            find_user(visit, &user.account.email).await?.and_then(|found| found.summary).unwrap_or_default();
    }
    let (slug, active) = (&visit.slug, UserConsentFilter { active_only: Some(true.to_string()) });
    let (sessions, links, factors, passkeys, roles, consents, events) = futures::try_join!(
        Box::pin(read_sessions(visit, id)),
        visit.read(ListUserLinks::call(id).tenant(slug)),
        visit.read(GetUserMfa::call(id).tenant(slug)),
        visit.read(ListUserPasskeys::call(id).tenant(slug)),
        visit.read(GetUserRoles::call(id).tenant(slug)),
        visit.read(ListUserConsents::call(id).tenant(slug).query(&active)),
        Box::pin(read_history(visit, id)),
    )?;
    // Also while no client offers keys, because they work again when one does.
    let api_keys = visit.read(ListUserApiKeys::call(id).tenant(slug)).await?.items;
    let mails = read_mails(visit, &entry.tenant, id).await?;
    let terms = if entry.tenant.settings.terms.is_some() {
        Some(visit.read(ListUserTerms::call(id).tenant(slug)).await?)
    } else {
        None
    };
    let (check, mut access, mut allowed) = (visit.value("check"), None, Vec::new());
    if let Some(client) = entry.clients.get(check) {
        let query = AccessQuery { client_id: client.client_id.clone() };
        access = Some(visit.read(GetUserAccess::call(id).tenant(slug).query(&query)).await?);
        allowed.extend(client.access.iter().flat_map(|access| &access.allow).cloned());
    }
    let applications = read_first_applications(visit, id).await?;
    let organizations = if entry.tenant.settings.organizations.is_some() {
        visit.read(ListUserOrganizations::call(id).tenant(slug).limit(MAX_LIMIT)).await?.items
    } else {
        Vec::new()
    };
    let is_group = |role: &&Role| entry.tenant.settings.groups.contains_key(role.as_str());
    let offer = |_: &str| AttributeOffer::ToAdministrator;
    let attributes =
        AttributeForm::new(&entry.tenant, offer, &user.account.custom, refused, visit.requester.language);
    let is_in_reach = visit.rights().check_over(user.account.sys_admin, &roles.roles).is_ok();
    Ok(UserView {
        tabs: TABS,
        tab: choose_tab(visit),
        is_administrator: user.account.sys_admin || roles.roles.iter().any(Role::is_system),
        may_help: is_in_reach && visit.rights().may(AdminTask::HelpUsers),
        may_manage: is_in_reach && visit.rights().may(AdminTask::ManageUsers),
        may_end_impersonation: visit.rights().may(AdminTask::Impersonate),
        // No other role includes this one.
        may_impersonate: matches!(visit.rights(), AdminRights::Tenant(_, own) if own.contains(&TenantRole::Impersonator))
            && entry.clients.values().any(|client| client.impersonation),
        user,
        attribute_labels: attributes.labels(),
        attributes,
        sessions,
        factors: factors.methods,
        passkeys: passkeys.items,
        api_keys,
        offers_api_keys: offers_api_keys(entry),
        links: links.items,
        impersonations: read_impersonations(visit, id).await?,
        mails,
        terms,
        groups: roles.roles.iter().filter(is_group).cloned().collect(),
        roles: roles.roles,
        roles_expire_at: roles.expires_at,
        typed: ["add", "until", "expires_at"]
            .map(|name| (name, if visit.is_post() { visit.value(name) } else { "" }))
            .into(),
        organizations,
        has_organizations: entry.tenant.settings.organizations.is_some(),
        consents: consents.items,
        events,
        check,
        access,
        allowed,
        applications,
        has_applications: !entry.clients.is_empty(),
        has_passwords: entry.tenant.settings.allows_password_login(),
    })
}

/// The page has several tables, and only that of the open tab reads the URL.
fn open_table(visit: &Visit, id: &str, tab: &str) -> ListTable {
    let query = visit.parts.uri.query().filter(|_| choose_tab(visit) == tab).unwrap_or_default();
    let page_url = visit.tenant_page(&format!("/people/{}?tab={tab}", segment(id)));
    ListTable::new(&ListLayout::PLAIN, &page_url, query).with_page_size(LATEST)
}

async fn read_sessions(visit: &Visit, id: &str) -> Result<ListTable, ApiProblem> {
    let mut table = open_table(visit, id, "security");
    let call = ListUserSessions::call(id).tenant(&visit.slug).limit(table.limit()).cursor(table.cursor());
    let page = visit.read(call).await?;
    let row = |session: &SessionBody| {
        // The client of a browser session is only where its login began.
        let client = session.client_id.as_deref().filter(|_| session.kind != "browser");
        json!({
            "device": if is_impersonation(&session.amr) { text(visit.requester.language, "console_impersonation").to_owned() } else { device(visit.requester.language, session.user_agent.as_deref()) },
            "application": client.map(|client| name_client(visit, &visit.slug, client)),
            "session": session,
        })
    };
    let items = page.items.iter().map(row).collect();
    table.set_page(CountedPage { items, next_cursor: page.next_cursor, total: None });
    Ok(table)
}

async fn read_history(visit: &Visit, id: &str) -> Result<ListTable, ApiProblem> {
    let mut table = open_table(visit, id, "history");
    if visit.rights().may(AdminTask::Read) {
        let query = AuditListQuery {
            tenant_id: Some(visit.slug.clone()),
            user: Some(id.to_owned()),
            routine: Some(false),
            ..AuditListQuery::default()
        };
        read_events(visit, query, &mut table).await?;
    } else {
        let call = ListUserHistory::call(id).tenant(&visit.slug).limit(table.limit()).cursor(table.cursor());
        let page = visit.read(call).await?;
        let rows = tell_events(visit, page).await;
        table.set_page(rows);
    }
    Ok(table)
}

fn changes_expiry(visit: &VisitParts) -> bool {
    visit.value("expires_at") != visit.value("was.expires_at")
}
