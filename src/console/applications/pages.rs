//! The tabs of an application (client).

use std::sync::Arc;

use hellojohn_api::operations::audit::AuditListQuery;
use hellojohn_api::operations::clients::{ClientFilter, GetClient, ListClients, PutClient, ShownClient};
use hellojohn_api::operations::tenants::ShownTenant;
use hellojohn_api::{ApiCall, PageOf};
use hellojohn_control::documents::{Client, ClientOrganizations, ClientType, FieldPath, GrantType};
use hellojohn_control::{ClientId, TenantEntry, Timestamp, field};
use hellojohn_domain::applications::client_kind::is_service;
use hellojohn_domain::control_plane::config_warnings::find_warnings;
use hellojohn_domain::oauth::consent::ADMIN_SCOPE;
use hellojohn_service::{Code, Error};
use serde::Serialize;
use serde_json::{Value, json};

use super::exceptions::has_exceptions;
use super::instructions::recognise;
use crate::Shown;
use crate::audit::events::read_events;
use crate::forms::editor::Editor;
use crate::forms::fields::CLIENT;
use crate::frame::api::{ApiProblem, segment};
use crate::frame::visit::{Visit, VisitParts, go_to};
use crate::sources::logins::method_choices;

/// The part of a [`ShownClient`] that names it, and the secret that a write has made.
#[derive(Serialize)]
pub(crate) struct AnsweredClient {
    pub(crate) client_id: String,
    name: String,
    pub(crate) client_secret: Option<String>,
}

impl AnsweredClient {
    pub(crate) fn of(shown: &Value) -> Self {
        let text = |path: FieldPath| path.of(shown).as_str().map(str::to_owned);
        Self {
            client_id: text(field!(Client.client_id)).unwrap_or_default(),
            name: text(field!(Client.name)).unwrap_or_default(),
            client_secret: text(field!(ShownClient.client_secret)),
        }
    }
}

/// The clients that the request's `q` selects.
pub(crate) async fn find_clients(
    visit: &Visit,
    call: ApiCall<ListClients>,
) -> Result<PageOf<AnsweredClient>, ApiProblem> {
    let page: PageOf<Value> = visit.send(call.query(&ClientFilter { q: visit.given("q") })).await?.parse()?;
    Ok(PageOf { items: page.items.iter().map(AnsweredClient::of).collect(), next_cursor: page.next_cursor })
}

/// What the list and every tab say about an application.
#[derive(Serialize)]
pub(super) struct ApplicationSummary<'a> {
    name: &'a str,
    client_id: &'a ClientId,
    page: String,
    kind: &'static str,
    /// The category and the icon of a well-known application.
    mark: Option<(&'static str, &'static str)>,
    enabled: bool,
    /// `None` if all users may use it.
    allowed: Option<&'a [String]>,
    /// Whether it refuses the accounts that organizations created.
    excludes: bool,
    requires_organization: bool,
    administers: bool,
    has_secret: bool,
    has_exceptions: bool,
    old_secret_expires_at: Option<Timestamp>,
}

impl<'a> ApplicationSummary<'a> {
    pub(super) fn of(visit: &Visit, client: &'a Client) -> Self {
        Self {
            name: &client.name,
            client_id: &client.client_id,
            page: visit.tenant_page(&format!("/applications/{}", segment(client.client_id.as_str()))),
            kind: match client.client_type {
                _ if client.saml.is_some() => "saml_application",
                _ if is_service(client) => "service",
                _ if client.proxy.is_some() => "proxy",
                _ if is_device(client) => "device",
                ClientType::Confidential => "web",
                ClientType::Public => "public",
            },
            mark: recognise(client).map(|(known, _)| (known.category, known.icon)),
            enabled: client.enabled,
            allowed: client.access.as_ref().map(|access| access.allow.as_slice()),
            excludes: client.exclude_organization_accounts,
            requires_organization: client.organizations == ClientOrganizations::Required,
            administers: administers(client),
            has_secret: !client.secrets.is_empty() && client.workload.is_none(),
            has_exceptions: has_exceptions(client),
            old_secret_expires_at: client.secrets.iter().find_map(|secret| secret.expires_at),
        }
    }
}

/// The application that the path names.
pub(super) struct OpenApplication {
    pub(crate) entry: Arc<TenantEntry>,
    pub(crate) client: Arc<Client>,
}

impl OpenApplication {
    pub(crate) async fn read(visit: &Visit) -> Result<Self, ApiProblem> {
        let entry = visit.read_tenant().await?;
        let client =
            entry.clients.get(visit.id.as_str()).cloned().ok_or_else(|| Error::new(Code::ClientNotFound))?;
        Ok(Self { entry, client })
    }

    /// Renders the template of a tab, with the values that all tabs share.
    pub(super) fn show_tab(
        &self,
        visit: &Visit,
        tab: &str,
        mut values: Value,
        problem: Option<&ApiProblem>,
    ) -> Shown {
        let (tenant, client) = (shown_tenant(&self.entry), json!(ShownClient::from(&self.client)));
        values["tab"] = json!(tab);
        values["application"] = json!(ApplicationSummary::of(visit, &self.client));
        let mut warnings = values["warnings"].as_array().cloned().unwrap_or_default();
        let found = find_warnings(&tenant, Some((&client, self.entry.scopes.scopes.as_slice())));
        warnings.extend(found.iter().map(|warning| json!(warning)));
        values["warnings"] = Value::Array(warnings);
        visit.show_again(&format!("application_{tab}"), values, problem)
    }
}

/// The tenant in the form that the rules shared with the command line take.
pub(crate) fn shown_tenant(entry: &TenantEntry) -> Value {
    json!(ShownTenant(Arc::clone(&entry.tenant)))
}

/// Whether its logins begin at a device, and never in a browser.
fn is_device(client: &Client) -> bool {
    client.grant_types.contains(&GrantType::DeviceCode)
        && !client.grant_types.contains(&GrantType::AuthorizationCode)
}

pub(crate) fn administers(client: &Client) -> bool {
    client.admin_role.is_some() || client.scopes.iter().any(|scope| scope.as_str() == ADMIN_SCOPE)
}

pub(crate) async fn edit(visit: Visit) -> Shown {
    let (open, name) = (OpenApplication::read(&visit).await?, segment(&visit.id));
    let (editor, mut problem) = (editor_of(&visit, &open), None);
    if visit.is_post() {
        match editor.save(PutClient::call(&visit.slug, &visit.id).patch(editor.patch())).await {
            Ok(reply) => {
                let saved = AnsweredClient::of(&reply.body);
                // A client that becomes confidential gets a secret.
                if saved.client_secret.is_some() {
                    return visit.show("secret", json!({"client": saved}));
                }
                return go_to(&visit.tenant_page(&format!("/applications/{name}?done=saved")));
            }
            Err(refusal) => problem = Some(refusal),
        }
    }
    let stored = visit.send(GetClient::call(&visit.slug, &visit.id)).await?;
    let form = editor.view(&stored.body, stored.revision, problem.as_ref());
    open.show_tab(&visit, "settings", json!({"form": form}), problem.as_ref())
}

fn editor_of<'a>(visit: &'a Visit, OpenApplication { entry, client }: &OpenApplication) -> Editor<'a> {
    let scopes = entry.scopes.scopes.iter().map(|scope| (scope.name.to_string(), scope.name.to_string()));
    let issuers = entry.tenant.settings.workload_issuers.keys().map(|name| (name.clone(), name.clone()));
    let editor = Editor::new(visit, &CLIENT)
        .choices("scopes", scopes.clone())
        .choices("default_scopes", scopes)
        .choices("workload.issuer", issuers)
        .choices("providers", method_choices(visit, entry))
        .section("app_general", &["name", "enabled"]);
    if is_service(client) {
        return editor
            .without(&["saml"])
            .section(
                "app_rights",
                &["scopes", "only_listed_scopes", "resources", "admin_role", "service_roles"],
            )
            .fold("app_workload", &["workload.issuer", "workload.subject", "workload"])
            .rest();
    }
    // In plain sight, so that they do not stay by oversight.
    let editor =
        if client.exceptions.is_some() { editor.section("app_exceptions", &["exceptions"]) } else { editor };
    let editor = if client.proxy.is_some() { editor.section("app_proxy", &["proxy"]) } else { editor };
    let editor = if client.saml.is_some() {
        editor
            .section(
                "app_saml",
                &[
                    "saml.entity_id",
                    "saml.acs_urls",
                    "saml.name_id",
                    "saml.attributes",
                    "saml.role_attributes",
                ],
            )
            .fold("app_saml_more", &["saml"])
    } else {
        editor
            .without(&["saml"])
            .section("app_urls", &["redirect_uris", "post_logout_redirect_uris", "allowed_origins"])
            .section("app_rights", &["scopes", "grant_types", "first_party", "password_api"])
            .fold(
                "app_tokens",
                &[
                    "access_ttl_seconds",
                    "refresh_ttl_seconds",
                    "ends_with_session",
                    "rotate_refresh_tokens",
                    "require_dpop",
                    "api_key_max_days",
                    "only_listed_scopes",
                    "default_scopes",
                    "default_audiences",
                    "claims",
                    "claim_sources",
                ],
            )
            .fold("app_agent", &["metadata_url", "open_registration"])
    };
    editor
        .section("app_login", &["providers", "require_verified_email", "two_factor_roles"])
        .fold_unless_set("login_rule", &["require.level", "require"])
        .fold("app_links", &["client_uri", "initiate_login_uri", "logo_uri", "policy_uri", "tos_uri"])
        .rest()
}

pub(crate) async fn activity(visit: Visit) -> Shown {
    let open = OpenApplication::read(&visit).await?;
    let query = AuditListQuery {
        tenant_id: Some(visit.slug.clone()),
        client_id: Some(visit.id.clone()),
        ..AuditListQuery::default()
    };
    let events = read_events(&visit, query, 25, "").await?;
    open.show_tab(&visit, "activity", json!({"events": events}), None)
}

/// Whether a field of the patch needs a recent login, or the client can administer.
pub(crate) fn changes_access(visit: &VisitParts, patch: &Value) -> bool {
    let view = visit.app().control_plane.plane().view();
    let client = visit.tenant().ok().and_then(|slug| view.tenant(&slug)?.clients.get(visit.id.as_str()));
    client.is_none_or(|client| administers(client)) || Client::patch_class(patch).needs_recent_login()
}
