//! `hellojohn users …`: the commands about users.

mod access;
mod bulk;
mod data;
mod demand_password;
mod devices;
mod expire;
mod history;
mod impersonations;
mod import;
mod import_files;
mod import_plan;
mod invite;
mod list;
mod mails;
mod origin;
mod progress;
mod receipt;
mod recovery_link;
pub(super) mod report;
mod reset_mfa;
mod roles;
pub mod sender;
mod terms;

use access::CheckUserAccess;
use bulk::{BulkActionArgs, BulkUsersArgs};
use clap::Subcommand;
use data::UserDataArgs;
use demand_password::DemandPasswordArgs;
use devices::DeviceArgs;
use expire::ExpireUserArgs;
use history::ShowUserHistory;
use impersonations::{ImpersonateArgs, ImpersonationsArgs};
pub use import::Import;
use invite::InviteUserArgs;
use list::ListUsersArgs;
use mails::ShowMails;
use origin::UserOriginArgs;
use receipt::ShowReceipt;
use recovery_link::RecoveryLinkArgs;
use reset_mfa::ResetMfa;
use roles::UserRolesArgs;
use terms::ShowUserTerms;

use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use crate::access_lists::AllowedApplicationsArgs;
use crate::runtime::block_on;

/// The commands under `users`. The help of a variant without a comment is that of its type.
#[derive(Debug, Subcommand)]
pub enum UsersCommand {
    List(ListUsersArgs),
    Invite(InviteUserArgs),
    Access(CheckUserAccess),
    Roles(UserRolesArgs),
    Expire(ExpireUserArgs),
    Origin(UserOriginArgs),
    Bulk(Box<BulkUsersArgs>),
    /// Wait for the end of an action on many users, and show its result
    #[command(after_long_help = "Examples:
  hellojohn users bulk-status --tenant acme 6f1c2a54-0000-4000-8000-000000000002")]
    BulkStatus(BulkActionArgs),
    /// Cancel an action on many users
    ///
    /// The changes so far stay.
    #[command(after_long_help = "Examples:
  hellojohn users bulk-cancel --tenant acme 6f1c2a54-0000-4000-8000-000000000002")]
    BulkCancel(BulkActionArgs),
    Applications(AllowedApplicationsArgs),
    /// List the sessions of a user, or end one
    #[command(after_long_help = "Examples:
  hellojohn users sessions --tenant acme ann@example.com")]
    Sessions(DeviceArgs),
    /// List the passkeys of a user, or remove one
    ///
    /// Removing a passkey ends all sessions of the user.
    #[command(after_long_help = "Examples:
  hellojohn users passkeys --tenant acme ann@example.com")]
    Passkeys(DeviceArgs),
    /// List the API keys of a user, or revoke one
    #[command(after_long_help = "Examples:
  hellojohn users api-keys --tenant acme ann@example.com")]
    ApiKeys(DeviceArgs),
    History(ShowUserHistory),
    Mails(ShowMails),
    Terms(ShowUserTerms),
    Data(UserDataArgs),
    RecoveryLink(RecoveryLinkArgs),
    Impersonate(ImpersonateArgs),
    Impersonations(ImpersonationsArgs),
    Receipt(ShowReceipt),
    ResetMfa(ResetMfa),
    DemandPassword(DemandPasswordArgs),
}

impl UsersCommand {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            match self {
                UsersCommand::List(list) => list.run(context).await,
                UsersCommand::Invite(invite) => invite.run(context).await,
                UsersCommand::Access(access) => access.run(context).await,
                UsersCommand::Roles(roles) => roles.run(context).await,
                UsersCommand::Expire(expire) => expire.run(context).await,
                UsersCommand::Origin(origin) => origin.run(context).await,
                UsersCommand::Bulk(bulk) => bulk.run(context).await,
                UsersCommand::BulkStatus(action) => action.follow(context).await,
                UsersCommand::BulkCancel(action) => action.cancel(context).await,
                UsersCommand::Applications(list) => list.run(context).await.map(|()| ExitKind::Ok),
                UsersCommand::Sessions(args) => args.run_sessions(context).await,
                UsersCommand::Passkeys(args) => args.run_passkeys(context).await,
                UsersCommand::ApiKeys(args) => args.run_api_keys(context).await,
                UsersCommand::History(history) => history.run(context).await,
                UsersCommand::Mails(mails) => mails.run(context).await,
                UsersCommand::Terms(terms) => terms.run(context).await,
                UsersCommand::Data(data) => data.run(context).await,
                UsersCommand::RecoveryLink(link) => link.run(context).await,
                UsersCommand::Impersonate(start) => start.run(context).await,
                UsersCommand::Impersonations(list) => list.run(context).await,
                UsersCommand::Receipt(receipt) => receipt.run(context).await,
                UsersCommand::ResetMfa(reset) => reset.run(context).await,
                UsersCommand::DemandPassword(demand) => demand.run(context).await,
            }
        })
    }
}
