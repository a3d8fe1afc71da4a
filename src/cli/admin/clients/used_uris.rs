//! `hellojohn admin clients used-uris` and `adopt-uris`: from wildcards to exact redirect URIs.

use clap::Args;
use hellojohn_api::operations::used_uris::{AdoptUsedUris, ChosenUris, ListUsedUris, UsedUri};
use hellojohn_control::documents::Client;
use hellojohn_control::field;

use super::{ClientArgs, show};
use crate::context::CommandContext;
use crate::error::CommandError;
use crate::terminal::{cell, table};

#[derive(Debug, Args)]
pub struct AdoptUrisArgs {
    /// Recorded URI of logins to keep; repeatable
    #[arg(long, value_name = "URI")]
    redirect_uri: Vec<String>,
    /// Recorded URI of logouts to keep; repeatable
    #[arg(long, value_name = "URI")]
    post_logout_redirect_uri: Vec<String>,
    #[command(flatten)]
    client: ClientArgs,
}

impl AdoptUrisArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let given = |uris: &[String]| (!uris.is_empty()).then(|| uris.to_vec());
        let chosen = ChosenUris {
            redirect_uris: given(&self.redirect_uri),
            post_logout_redirect_uris: given(&self.post_logout_redirect_uri),
        };
        let api = self.client.connection.authorised(context).await?;
        let call = AdoptUsedUris::call(&self.client.tenant, &self.client.client_id).optional_body(&chosen);
        let response = api.send(call).await?;
        for (kind, list) in [
            ("login", field!(Client.exceptions.redirect_uris)),
            ("logout", field!(Client.exceptions.post_logout_redirect_uris)),
        ] {
            if list.of(&response.json).as_array().into_iter().flatten().any(|uri| cell(uri).ends_with('*')) {
                context.terminal.note(&format!("the {kind} wildcards stay, because no {kind} URI was added"));
            }
        }
        show(&response, context)
    }
}

pub(super) async fn list(client: &ClientArgs, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
    let api = client.connection.authorised(context).await?;
    let response = api.send(ListUsedUris::call(&client.tenant, &client.client_id)).await?;
    let used = response.body()?;
    if used.is_full {
        context.terminal.note("warning: the list is full, so URIs in use may be missing");
    }
    let logins = used.redirect_uris.iter().map(|entry| row("login", entry));
    let logouts = used.post_logout_redirect_uris.iter().map(|entry| row("logout", entry));
    let rows: Vec<Vec<String>> = logins.chain(logouts).collect();
    let headings = ["URI", "AFTER", "PARAMETERS", "FIRST USE", "LAST USE"];
    context.terminal.show(&response.json, || table(&headings, &rows, "no URI was used through a wildcard"))
}

fn row(after: &str, entry: &UsedUri) -> Vec<String> {
    let parameters = if entry.has_parameters { "yes" } else { "no" };
    vec![
        entry.uri.clone(),
        after.to_owned(),
        parameters.to_owned(),
        cell(&entry.first_used_at),
        cell(&entry.last_used_at),
    ]
}
