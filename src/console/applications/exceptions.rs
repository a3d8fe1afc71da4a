//! The exceptions of a tenant's applications, and the step from wildcards to the redirect URIs in use.

use std::sync::Arc;

use hellojohn_api::operations::clients::ShownClient;
use hellojohn_api::operations::used_uris::{AdoptUsedUris, ChosenUris, ListUsedUris};
use hellojohn_control::documents::{Client, ClientExceptions};
use hellojohn_control::field;
use hellojohn_http::pages::table::ListLayout;
use hellojohn_service::WriteCondition;
use serde_json::{Value, json};

use super::pages::OpenApplication;
use crate::Shown;
use crate::audit::names::client_label;
use crate::forms::fields::{CLIENT, FormControl, texts_in};
use crate::frame::api::segment;
use crate::frame::visit::{Visit, go_to};

const EXCEPTIONS: ListLayout = ListLayout {
    name: "exceptions",
    searched: &["name", "client_id", "exception.label", "exception.entries"],
    orders: &["name_asc", "exception.label_asc"],
    csv: &["name", "client_id", "exception.label", "exception.entries"],
    ..ListLayout::PLAIN
};

pub(super) fn has_exceptions(client: &Client) -> bool {
    client.exceptions.as_ref().is_some_and(|exceptions| *exceptions != ClientExceptions::default())
}

/// The fields of `exceptions` that are set. The help of each says how to do without it.
fn exceptions_of(visit: &Visit, client: &Arc<Client>) -> Vec<Value> {
    let (shown, path) = (json!(ShownClient::from(client)), field!(Client.exceptions).dotted());
    let (language, mut found) = (visit.requester.language, Vec::new());
    for field in CLIENT.iter().filter(|field| field.is_within(&path)) {
        let value = field.stored(&shown);
        let is_unset = value.is_null() || *value == false || value.as_array().is_some_and(Vec::is_empty);
        if !is_unset && !matches!(field.control, FormControl::Remove) {
            let entries: Vec<&str> = texts_in(value).collect();
            let (label, advice) = (field.text(language, ""), field.text(language, ".help"));
            found.push(json!({"label": label, "entries": entries, "advice": advice}));
        }
    }
    found
}

pub(crate) async fn list(visit: Visit) -> Shown {
    let (entry, mut rows) = (visit.read_tenant().await?, Vec::new());
    for client in entry.clients.values().filter(|client| has_exceptions(client)) {
        for exception in exceptions_of(&visit, client) {
            rows.push(
                json!({"name": client_label(client), "client_id": client.client_id, "exception": exception}),
            );
        }
    }
    visit.show_list("exceptions", &EXCEPTIONS, rows, json!({}))
}

fn keeps_wildcards(client: &Value) -> bool {
    let lists =
        [field!(Client.exceptions.redirect_uris), field!(Client.exceptions.post_logout_redirect_uris)];
    lists.iter().any(|list| texts_in(list.of(client)).any(|uri| uri.ends_with('*')))
}

pub(crate) async fn show(visit: Visit) -> Shown {
    let chosen = ChosenUris {
        redirect_uris: Some(visit.values("redirect_uris").map(str::to_owned).collect()),
        post_logout_redirect_uris: Some(
            visit.values("post_logout_redirect_uris").map(str::to_owned).collect(),
        ),
    };
    let mut problem = None;
    if visit.is_post() {
        let call = AdoptUsedUris::call(&visit.slug, &visit.id).optional_body(&chosen);
        let condition = WriteCondition::Revision(visit.value("revision").parse().unwrap_or(0));
        match visit.call(call.untyped, condition).await {
            Ok(reply) => {
                let done = if keeps_wildcards(&reply.body) { "adopted_partly" } else { "adopted" };
                return go_to(
                    &visit.tenant_page(&format!("/applications/{}?done={done}", segment(&visit.id))),
                );
            }
            Err(refusal) => problem = Some(refusal),
        }
    }
    let open = OpenApplication::read(&visit).await?;
    let used = visit.read(ListUsedUris::call(&visit.slug, &visit.id)).await?;
    let values = json!({
        "form": {"revision": open.client.revision},
        "exceptions": exceptions_of(&visit, &open.client),
        "has_wildcards": open.client.has_wildcards(),
        "used": used,
        "ticked": visit.is_post().then_some(&chosen),
    });
    open.show_tab(&visit, "exceptions", values, problem.as_ref())
}
