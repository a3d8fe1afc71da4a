//! The tabs that edit the fields of an application. Each saves only its own.

use hellojohn_api::operations::clients::{GetClient, PutClient};
use serde_json::json;

use super::field_places::sections_of;
use super::pages::{AnsweredClient, OpenApplication};
use crate::Shown;
use crate::forms::editor::Editor;
use crate::forms::fields::{CLIENT, FormControl};
use crate::frame::visit::{Visit, go_to};
use crate::mfa::sentences::RuleLine;
use crate::sources::logins::method_choices;

pub(crate) async fn settings(visit: Visit) -> Shown {
    edit(&visit, "settings").await
}

pub(crate) async fn login(visit: Visit) -> Shown {
    edit(&visit, "login").await
}

pub(crate) async fn tokens(visit: Visit) -> Shown {
    edit(&visit, "tokens").await
}

pub(crate) async fn protocol(visit: Visit) -> Shown {
    edit(&visit, "protocol").await
}

pub(crate) async fn exceptions(visit: Visit) -> Shown {
    edit(&visit, "exceptions").await
}

async fn edit(visit: &Visit, tab: &str) -> Shown {
    let open = OpenApplication::read(visit).await?;
    let (editor, mut problem) = (editor_of(visit, &open, tab), None);
    if visit.is_post() {
        match editor.save(PutClient::call(&visit.slug, &visit.id).patch(editor.patch())).await {
            Ok(reply) => {
                let saved = AnsweredClient::of(&reply.body);
                // A client that becomes confidential gets a secret.
                if saved.client_secret.is_some() {
                    return visit.show("secret", json!({"client": saved}));
                }
                return go_to(&format!("{}?done=saved", visit.parts.uri.path()));
            }
            Err(refusal) => problem = Some(refusal),
        }
    }
    let stored = visit.send(GetClient::call(&visit.slug, &visit.id)).await?;
    let values = json!({
        "form": editor.view(&stored.body, stored.revision, problem.as_ref()),
        "login_rule": RuleLine::of_client(visit, &open.client),
    });
    open.show_in_tab(visit, tab, "application_form", values, problem.as_ref())
}

fn editor_of<'a>(visit: &'a Visit, open: &OpenApplication, tab: &str) -> Editor<'a> {
    let (entry, sections) = (&open.entry, sections_of(open, tab));
    let scopes = entry.scopes.scopes.iter().map(|scope| (scope.name.to_string(), scope.name.to_string()));
    let issuers = entry.tenant.settings.workload_issuers.keys().map(|name| (name.clone(), name.clone()));
    // The path of a box that removes an object would bring all fields of that object.
    let others: Vec<&str> = CLIENT
        .iter()
        .filter(|field| !matches!(field.control, FormControl::Remove))
        .map(|field| field.path.as_str())
        .filter(|path| sections.iter().all(|(_, paths)| !paths.contains(path)))
        .collect();
    let mut editor = Editor::new(visit, &CLIENT)
        .choices("scopes", scopes.clone())
        .choices("default_scopes", scopes)
        .choices("workload.issuer", issuers)
        .choices("providers", method_choices(visit, entry))
        .only_if(&["jwks"], "token_endpoint_auth_method", &["private_key_jwt"])
        .only_if(&["workload"], "token_endpoint_auth_method", &["workload_jwt"])
        .without(&others);
    for (title, paths) in &sections {
        editor = editor.section(title, paths);
    }
    editor
}
