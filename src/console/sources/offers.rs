//! Which applications offer which provider. A new provider and a new application come with their boxes ticked.

use std::sync::Arc;

use hellojohn_api::operations::clients::PutClient;
use hellojohn_api::operations::tenants::{PutTenant, PutTenantQuery};
use hellojohn_control::documents::Client;
use hellojohn_control::format::CLAIMS_FORMAT;
use hellojohn_control::{TenantEntry, field};
use hellojohn_domain::applications::client_kind::is_service;
use hellojohn_service::WriteCondition;
use serde::Serialize;
use serde_json::{Value, json};

use super::provider_presets::provider_label;
use crate::applications::pages::administers;
use crate::forms::editor::Editor;
use crate::frame::api::ApiProblem;
use crate::frame::visit::Visit;

/// Most applications on a provider's page.
pub(super) const MAX_OFFERS: usize = 100;

/// A check box with the name `offer`.
#[derive(Serialize)]
pub(crate) struct OfferBox<'a> {
    value: &'a str,
    label: &'a str,
    is_stored: bool,
    is_ticked: bool,
}

impl<'a> OfferBox<'a> {
    fn new(visit: &Visit, (value, label): (&'a str, &'a str), is_stored: bool, is_proposed: bool) -> Self {
        let is_ticked =
            if visit.is_post() { is_sent(visit, "offer", value) } else { is_stored || is_proposed };
        Self { value, label, is_stored, is_ticked }
    }
}

/// The values of a field without those of the query, so that a link cannot tick a box.
pub(crate) fn posted_values<'a>(visit: &'a Visit, field: &str) -> Vec<&'a str> {
    let mut values: Vec<&str> = Vec::new();
    for (name, value) in visit.posted() {
        if name == field && !value.is_empty() {
            values.push(value);
        }
    }
    values
}

pub(super) fn is_sent(visit: &Visit, field: &str, value: &str) -> bool {
    posted_values(visit, field).contains(&value)
}

pub(crate) fn providers_of_new_application<'a>(visit: &Visit, entry: &'a TenantEntry) -> Vec<OfferBox<'a>> {
    let providers = entry.tenant.settings.social_providers.iter();
    providers
        .filter(|(_, provider)| {
            provider.enabled && provider.has_button() && provider.allowed_clients.is_empty()
        })
        .map(|(name, provider)| {
            OfferBox::new(visit, (name.as_str(), provider_label(name, provider)), false, true)
        })
        .collect()
}

/// The boxes of the provider that the path names. An application that can administer gets it only by a tick of the visitor.
pub(super) fn applications_of_provider<'a>(visit: &Visit, entry: &'a TenantEntry) -> Vec<OfferBox<'a>> {
    let is_new = !entry.tenant.settings.social_providers.contains_key(&visit.id);
    let to_box = |client: &'a Arc<Client>| {
        let names = (client.client_id.as_str(), client.name.as_str());
        OfferBox::new(visit, names, client.providers.contains(&visit.id), is_new && !administers(client))
    };
    listed_clients(entry).into_iter().map(to_box).collect()
}

/// Saves the patch of the tenant and the boxes that the visitor has changed, as one write.
pub(super) async fn save_with_offers(
    visit: &Visit,
    editor: &Editor<'_>,
    entry: &TenantEntry,
    patch: Value,
) -> Result<(), ApiProblem> {
    let is_offered = |client: &Client| client.providers.contains(&visit.id);
    let mut changed = listed_clients(entry);
    changed.retain(|client| {
        let is_wanted = is_sent(visit, "offer", client.client_id.as_str());
        is_wanted != is_sent(visit, "was.offer", client.client_id.as_str()) && is_wanted != is_offered(client)
    });
    if visit.app().control_plane.plane().view().format() < CLAIMS_FORMAT {
        editor.save_tenant(patch).await?;
        return toggle_one_by_one(visit, &changed).await;
    }
    let names = |was_offered: bool| {
        let clients = changed.iter().filter(|client| is_offered(client) == was_offered);
        let names: Vec<&str> = clients.map(|client| client.client_id.as_str()).collect();
        (!names.is_empty()).then(|| names.join(","))
    };
    let query = PutTenantQuery {
        provider: Some(visit.id.clone()),
        offer_at: names(false),
        withdraw_from: names(true),
        ..PutTenantQuery::default()
    };
    editor.save(PutTenant::call(&visit.slug).query(&query).patch(patch)).await.map(drop)
}

/// During an upgrade, when the leader may not know the single write. After a refusal the same form can be sent again.
async fn toggle_one_by_one(visit: &Visit, clients: &[&Arc<Client>]) -> Result<(), ApiProblem> {
    for client in clients {
        let mut providers = client.providers.clone();
        providers.retain(|name| *name != visit.id);
        if providers.len() == client.providers.len() {
            providers.push(visit.id.clone());
        }
        let patch = field!(Client.providers).patch(json!(providers));
        let call = PutClient::call(&visit.slug, client.client_id.as_str()).patch(patch);
        visit.call(call.untyped, WriteCondition::Revision(client.revision)).await?;
    }
    Ok(())
}

fn listed_clients(entry: &TenantEntry) -> Vec<&Arc<Client>> {
    entry.clients.values().filter(|client| !is_service(client)).take(MAX_OFFERS).collect()
}
