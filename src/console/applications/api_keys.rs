//! The card of an API that switches its API keys on and off.
//!
//! Keys belong to a client, and a client has them for all its APIs. So the switch makes a client for this API alone.

use std::sync::Arc;

use hellojohn_api::operations::clients::PutClient;
use hellojohn_control::documents::{Client, ClientOrganizations, IssuerMode, TenantApi};
use hellojohn_control::{TenantEntry, field};
use hellojohn_domain::login::first_factor::PASSWORD;
use hellojohn_service::{AdminRights, Code, Error, WriteCondition};
use hellojohn_texts::fill;
use serde_json::{Value, json};

use super::client_access::asks_exclusion;
use super::kinds::only_holds_keys;
use crate::Shown;
use crate::frame::visit::{Visit, go_to};
use crate::sources::offers::{posted_values, providers_of_new_application};

/// The longest life of a key that the form proposes.
const PROPOSED_DAYS: u32 = 90;

/// The clients that have keys for the API, or exist only for them.
fn key_clients<'a>(entry: &'a TenantEntry, api: &TenantApi) -> Vec<&'a Arc<Client>> {
    let has_keys = |client: &Client| client.api_key_max_days.is_some() || only_holds_keys(client);
    entry.clients.values().filter(|client| api.is_open_to(client) && has_keys(client)).collect()
}

/// Whether the admin API lets the visitor give a client another resource.
fn may_add_resources(visit: &Visit, entry: &TenantEntry) -> bool {
    entry.tenant.settings.issuer_mode != IssuerMode::Global
        || matches!(visit.rights(), AdminRights::Installation)
}

/// The value `api_keys` of the template.
pub(super) fn view_api_keys(visit: &Visit, entry: &TenantEntry, api: &TenantApi) -> Value {
    let rows = key_clients(entry, api).into_iter().map(|client| {
        json!({
            "client_id": client.client_id,
            "name": client.name,
            "enabled": client.enabled,
            "days": client.api_key_max_days,
            "has_other_apis": client.resources.len() > 1 || client.is_agent(),
        })
    });
    json!({
        "clients": rows.collect::<Vec<_>>(),
        "may_add": may_add_resources(visit, entry),
        "proposed_days": PROPOSED_DAYS,
        "offers": providers_of_new_application(visit, entry),
        "asks_organizations": asks_exclusion(visit, &entry.tenant.settings),
        "url": format!("{}/t/{}/account/keys", visit.public_url(), entry.tenant.slug),
    })
}

/// Whether the posted form is one of this card's.
pub(super) fn switches_api_keys(visit: &Visit) -> bool {
    matches!(visit.value("do"), "keys_on" | "keys_off")
}

pub(super) async fn switch_api_keys(visit: &Visit, entry: &TenantEntry, api: &TenantApi) -> Shown {
    let (is_on, typed, named) = (visit.value("do") == "keys_on", visit.value("days"), visit.value("client"));
    // What is no number stays a text, so that the API refuses it.
    let days =
        if is_on { typed.parse::<u32>().map_or_else(|_| json!(typed), Value::from) } else { Value::Null };
    let mut patch = field!(Client.api_key_max_days).patch(days);
    // A form that is sent twice finds the client that it has made.
    let known = key_clients(entry, api)
        .into_iter()
        .find(|client| client.client_id.as_str() == named || (named.is_empty() && only_holds_keys(client)));
    let (client_id, condition) = match known {
        Some(client) => (client.client_id.as_str().to_owned(), WriteCondition::Revision(client.revision)),
        None if is_on && named.is_empty() => {
            describe_new_client(visit, entry, api, &mut patch);
            (free_client_id(entry, &visit.id), WriteCondition::Absent)
        }
        None => return Err(Error::new(Code::ClientNotFound).into()),
    };
    let call = PutClient::call(&visit.slug, client_id.as_str()).patch(patch);
    visit.call(call.untyped, condition).await?;
    go_to(&format!("{}?done={}", visit.parts.uri.path(), if is_on { "keys_on" } else { "keys_off" }))
}

/// It has no grant and takes no password, so it gives nothing but keys. The API's own rule says who gets one.
fn describe_new_client(visit: &Visit, entry: &TenantEntry, api: &TenantApi, client: &mut Value) {
    let name = fill(visit.requester.language, "console_api_keys_client", &[("name", visit.id.as_str())]);
    field!(Client.name).set(client, json!(name));
    field!(Client.resources).set(client, json!([api.resource]));
    field!(Client.scopes).set(client, json!([]));
    field!(Client.grant_types).set(client, json!([]));
    field!(Client.password_api).set(client, json!(false));
    field!(Client.providers)
        .set(client, std::iter::once(PASSWORD).chain(posted_values(visit, "offer")).collect());
    if asks_exclusion(visit, &entry.tenant.settings) {
        if visit.value("for_organizations").is_empty() {
            field!(Client.exclude_organization_accounts).set(client, json!(true));
        } else {
            field!(Client.organizations).set(client, json!(ClientOrganizations::Optional));
        }
    }
}

fn free_client_id(entry: &TenantEntry, api_name: &str) -> String {
    let (mut client_id, mut number) = (format!("{api_name}-keys"), 1_u32);
    while entry.clients.contains_key(client_id.as_str()) {
        number += 1;
        client_id = format!("{api_name}-keys-{number}");
    }
    client_id
}
