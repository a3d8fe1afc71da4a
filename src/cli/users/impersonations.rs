//! `hellojohn users impersonate` and `impersonations`: support opens an application as a user.

use clap::Args;
use hellojohn_api::operations::impersonations::{
    EndImpersonation, ImpersonationBody, ListImpersonations, NewImpersonation, StartImpersonation,
};
use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::organizations::OrganizationRef;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::terminal::{cell, table};
use crate::user_argument::UserArgument;

/// Print a link that opens an application as a user, for 30 minutes
///
/// You need the role sys:tenant-impersonator, and a `hellojohn login` with MFA within the last ten minutes. Open the link in
/// the browser of that login. The user gets an email, and sees your name and the reason.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users impersonate --tenant acme ann@example.com --client web --reason 'Ticket 4711'")]
pub struct ImpersonateArgs {
    #[command(flatten)]
    target: ImpersonatedUser,
    /// The application
    #[arg(long, value_name = "CLIENT_ID", value_parser = ClientId::parse)]
    client: ClientId,
    /// Why you need it
    #[arg(long, value_name = "TEXT")]
    reason: String,
    /// Id or slug of the organization to open, for a user with several
    #[arg(long, value_name = "ORGANIZATION", value_parser = OrganizationRef::parse)]
    organization: Option<OrganizationRef>,
}

/// List the impersonations of a user, or end one
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users impersonations --tenant acme ann@example.com
  hellojohn users impersonations --tenant acme ann@example.com \\
    --end 0b9f3c1e-5d2a-4c7b-9e64-1f8a7d3b2c50")]
pub struct ImpersonationsArgs {
    #[command(flatten)]
    target: ImpersonatedUser,
    /// End the impersonation with this id
    #[arg(long, value_name = "ID")]
    end: Option<uuid::Uuid>,
}

#[derive(Debug, Args)]
struct ImpersonatedUser {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ImpersonateArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let ImpersonatedUser { user, tenant, connection } = &self.target;
        let api = connection.authorised(context).await?;
        let id = user.find_id(&api, tenant).await?;
        let new = NewImpersonation {
            client_id: self.client.clone(),
            reason: self.reason.clone(),
            organization: self.organization.clone(),
        };
        let answer = api.send(StartImpersonation::call(&id).tenant(tenant).body(&new)).await?;
        let started = answer.body()?;
        context.terminal.show(&answer.json, || started.url.clone())?;
        context
            .terminal
            .note(&format!("open it in the browser of your login; it expires at {}", started.expires_at));
        if !started.notified {
            context.terminal.note(
                "the user gets no email: there is no mail server, or the email address is not verified",
            );
        }
        Ok(ExitKind::Ok)
    }
}

impl ImpersonationsArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let ImpersonatedUser { user, tenant, connection } = &self.target;
        let api = connection.authorised(context).await?;
        let id = user.find_id(&api, tenant).await?;
        if let Some(session) = self.end {
            api.send(EndImpersonation::call(&id, &session.to_string()).tenant(tenant)).await?;
        }
        let answer = api.send(ListImpersonations::call(&id).tenant(tenant)).await?;
        let row = |one: &ImpersonationBody| {
            vec![
                cell(&one.id),
                cell(&one.created_at),
                cell(&one.ended_at),
                cell(&one.impersonator_email),
                cell(&one.client_id),
                cell(&one.reason),
            ]
        };
        let rows = Vec::from_iter(answer.body()?.items.iter().map(row));
        let head = ["ID", "STARTED", "ENDED", "IMPERSONATOR", "CLIENT", "REASON"];
        context.terminal.show(&answer.json, || table(&head, &rows, "no impersonations"))?;
        Ok(ExitKind::Ok)
    }
}
