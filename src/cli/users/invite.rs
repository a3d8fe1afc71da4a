//! `hellojohn users invite`: an invitation by mail, for a new or an existing account.

use clap::Args;
use hellojohn_api::operations::users::{CreateUser, Invitation, InviteUser, NewUser};
use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::roles::role::Role;
use serde_json::json;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::user_argument::{UserArgument, find_by_email};

/// Mail an invitation to a user
///
/// If no user has the email address, the command first creates the account. The account stays if the invitation fails.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users invite --tenant acme ann@example.com --group sales --client gitea --check-access")]
pub struct InviteUserArgs {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// Group that the user joins; repeatable
    #[arg(long = "group", value_name = "GROUP", value_parser = Role::parse)]
    groups: Vec<Role>,
    /// Client id of the application that the invitation opens
    #[arg(long, value_name = "CLIENT_ID", value_parser = ClientId::parse)]
    client: Option<ClientId>,
    /// Refuse the invitation if the application would refuse the user
    #[arg(long, requires = "client")]
    check_access: bool,
    /// Print the link in place of mailing it
    #[arg(long)]
    show_link: bool,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

impl InviteUserArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let Self { user, groups, client, check_access, show_link, tenant, connection } = self;
        let api = connection.authorised(context).await?;
        if let UserArgument::Email(email) = user
            && find_by_email(&api, tenant, email).await?.is_none()
        {
            let new_user = NewUser::new(tenant.clone(), email.as_str().to_owned());
            api.send(CreateUser::call().body(&new_user)).await?;
            context.terminal.note(&format!("created the user {}", email.as_str()));
        }
        let id = user.find_id(&api, tenant).await?;
        let invitation = Invitation {
            groups: groups.clone(),
            client_id: client.clone(),
            show_link: *show_link,
            check_access: *check_access,
        };
        let answer = api.send(InviteUser::call(&id).tenant(tenant).optional_body(&invitation)).await?;
        if *show_link {
            let link = answer.body()?.link.expose().to_owned();
            context.terminal.show(&json!({ "user_id": id, "link": link }), || link)?;
            return Ok(ExitKind::Ok);
        }
        context.terminal.show(&json!({ "user_id": id }), || format!("invited {id}"))?;
        Ok(ExitKind::Ok)
    }
}
