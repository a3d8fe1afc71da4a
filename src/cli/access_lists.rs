//! `hellojohn admin clients users` and `hellojohn users applications`: who may open what.

use clap::Args;
use hellojohn_api::operations::access_lists::{
    AllowedApplication, AllowedUser, AllowedUserSearch, ListAllowedApplications, ListAllowedUsers,
    describe_through,
};
use hellojohn_control::{ClientId, Slug};
use serde_json::{Value, json};

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::CommandError;
use crate::terminal::{cell, table};
use crate::user_argument::UserArgument;

const ORDERS: [&str; 4] = ["name_asc", "name_desc", "last_used_at_asc", "last_used_at_desc"];

/// List the users who may open an application
///
/// The list has the groups that give the access, and the last use that the audit log knows.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn admin clients users --tenant acme gitea
  hellojohn admin clients users --tenant acme gitea --sort last_used_at_asc
  hellojohn admin clients users --tenant acme gitea --csv > gitea.csv")]
pub struct AllowedUsersArgs {
    /// Tenant of the client
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    /// Client id
    #[arg(value_name = "CLIENT_ID", value_parser = ClientId::parse)]
    client_id: ClientId,
    /// Beginnings of words of the name, the email address or the username
    #[arg(long, value_name = "WORDS")]
    search: Option<String>,
    /// Order of the list. The default is by id, and with --search by name
    #[arg(long, value_name = "ORDER", value_parser = ORDERS)]
    sort: Option<String>,
    /// Print a CSV file for spreadsheets
    #[arg(long)]
    csv: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

impl AllowedUsersArgs {
    pub(crate) async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let api = self.connection.authorised(context).await?;
        let query = AllowedUserSearch { search: self.search.clone(), sort: self.sort.clone(), total: None };
        let response =
            api.list_counted(ListAllowedUsers::call(&self.tenant, &self.client_id).query(&query)).await?;
        let users: Vec<AllowedUser> = response.body()?;
        if self.csv {
            return context.terminal.raw(&AllowedUser::to_csv(&users));
        }
        let row = |user: &AllowedUser| {
            vec![
                user.email.clone(),
                cell(&user.name),
                describe_through(&user.through),
                cell(&user.last_used_at),
            ]
        };
        let rows: Vec<_> = users.iter().map(row).collect();
        show(context, &response.json, &["USER", "NAME", "THROUGH", "LAST USE"], &rows)
    }
}

/// List the applications that a user may open
///
/// The list has the groups that give the access, and the last use that the audit log knows.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users applications --tenant acme ann@example.com
  hellojohn users applications --tenant acme ann@example.com --csv > ann.csv")]
pub struct AllowedApplicationsArgs {
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse)]
    user: UserArgument,
    /// Tenant of the user
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    /// Print a CSV file for spreadsheets
    #[arg(long)]
    csv: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

impl AllowedApplicationsArgs {
    pub(crate) async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let api = self.connection.authorised(context).await?;
        let id = self.user.find_id(&api, &self.tenant).await?;
        let response = api.list_counted(ListAllowedApplications::call(&id).tenant(&self.tenant)).await?;
        let applications: Vec<AllowedApplication> = response.body()?;
        if self.csv {
            return context.terminal.raw(&AllowedApplication::to_csv(&applications));
        }
        let row = |one: &AllowedApplication| {
            vec![
                one.client_id.clone(),
                one.name.clone(),
                describe_through(&one.through),
                cell(&one.last_used_at),
            ]
        };
        let rows: Vec<_> = applications.iter().map(row).collect();
        show(context, &response.json, &["CLIENT", "NAME", "THROUGH", "LAST USE"], &rows)
    }
}

fn show(
    context: &mut CommandContext<'_>,
    items: &Value,
    headings: &[&str],
    rows: &[Vec<String>],
) -> Result<(), CommandError> {
    let total = rows.len();
    let text = || format!("{}Total: {total}\n", table(headings, rows, "no access"));
    context.terminal.show(&json!({"items": items, "total": total}), text)
}
