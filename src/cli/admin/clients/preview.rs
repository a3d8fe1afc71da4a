//! `hellojohn admin clients preview`: what an application would receive about a user.

use clap::Args;
use hellojohn_api::operations::rbac::{ClaimsPreview, ClaimsPreviewQuery, PreviewUserClaims};
use hellojohn_domain::organizations::OrganizationRef;
use serde_json::json;

use super::ClientArgs;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, pairs, printable};
use crate::user_argument::UserArgument;

#[derive(Debug, Args)]
pub struct PreviewClientArgs {
    #[command(flatten)]
    client: ClientArgs,
    /// Id, email address or username of the user
    #[arg(long, value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// Scope that the application requests; repeatable. Default: the client's scopes
    #[arg(long, value_name = "SCOPE")]
    scope: Vec<String>,
    /// Slug or id of the organization that the application requests
    #[arg(long, value_name = "ORGANIZATION", value_parser = OrganizationRef::parse)]
    organization: Option<OrganizationRef>,
}

impl PreviewClientArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let ClientArgs { tenant, client_id, connection } = &self.client;
        let api = connection.authorised(context).await?;
        let id = self.user.find_id(&api, tenant).await?;
        let scope = (!self.scope.is_empty()).then(|| self.scope.join(" "));
        let query = ClaimsPreviewQuery {
            client_id: client_id.clone(),
            scope,
            organization: self.organization.clone(),
        };
        let answer = api.send(PreviewUserClaims::call(&id).tenant(tenant).query(&query)).await?;
        let preview = answer.body()?;
        context.terminal.show(&answer.json, || describe(&preview))?;
        Ok(if preview.allowed { ExitKind::Ok } else { ExitKind::Failed })
    }
}

fn describe(preview: &ClaimsPreview) -> String {
    let mut text = pairs(&[
        ("allowed", cell(&preview.allowed)),
        ("reason", cell(&preview.detail)),
        ("login method", cell(&preview.login_method)),
        ("NameID", cell(&preview.saml_name_id)),
        ("hook failure", cell(&preview.hook_failure)),
    ]);
    for (title, part) in [
        ("access token", json!(preview.access_token)),
        ("ID token", json!(preview.id_token)),
        ("userinfo", json!(preview.userinfo)),
        ("SAML attributes", json!(preview.saml_attributes)),
        ("headers", json!(preview.headers)),
        ("values of the hook", json!(preview.hook_values)),
    ] {
        let Some(values) = part.as_object() else { continue };
        // As JSON, so that a text differs from a list, and an empty value is seen.
        let lines: Vec<String> =
            values.iter().map(|(name, value)| printable(&format!("{name}: {value}"))).collect();
        text.push_str(&format!("\n# {title}\n{}\n", lines.join("\n")));
    }
    text
}
