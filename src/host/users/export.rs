//! `hellojohn users export`: the users of a tenant, as `users import` reads them.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use clap::Args;
use hellojohn_api::operations::import::{ExportUsers, ExportedUser, UserExportFilter};
use hellojohn_api::page::{MAX_LIMIT, PageOf};
use hellojohn_cli::connection::ApiConnection;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_cli::response_field::read_field;
use hellojohn_cli::users::sender::BulkClient;
use hellojohn_client::CallError;
use hellojohn_control::{Slug, field};
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::organizations::OrganizationRef;
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::host_secrets::HostSecrets;

/// Export the users of a tenant in the form that `users import` reads
///
/// The command writes JSON Lines with each user's id, username, profile, status, roles and groups. It leaves out sys:
/// roles, mapped roles, links, phone numbers and recovery codes.
///
/// --with-secrets works only on the host of a node, with the node's options. It reads the user database and
/// SECRETBOX_MASTER_KEY. The TOTP secrets in the export are not encrypted.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users export --tenant acme | jq -r .email
  hellojohn users export globex.jsonl --tenant acme --organization globex
  hellojohn --env-file .local/node1.env users export users.jsonl --tenant acme --with-secrets")]
pub struct ExportUsersArgs {
    /// New file, which only you can read, or - for standard output
    #[arg(value_name = "FILE", default_value = "-")]
    file: PathBuf,
    /// Tenant of the users
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    /// Only the user with this email address
    #[arg(long, value_name = "EMAIL")]
    email: Option<String>,
    /// Only the members of the organization with this slug or id
    #[arg(long, value_name = "ORGANIZATION", value_parser = OrganizationRef::parse)]
    organization: Option<OrganizationRef>,
    /// Add password hashes, TOTP secrets and passkeys
    #[arg(long)]
    with_secrets: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

/// A user. The fields of a newer node pass through.
pub(super) struct ExportLine {
    pub(super) id: UserId,
    pub(super) fields: Value,
}

impl ExportUsersArgs {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let mut file = self.create().map_err(|error| self.unwritten(&error))?;
        let secrets = self.with_secrets.then(|| HostSecrets::open(&self.tenant, context)).transpose()?;
        let written = Box::pin(self.write_all(secrets.as_ref(), &mut file, context)).await;
        if let Some(secrets) = &secrets {
            secrets.close().await;
        }
        let count = written?;
        if let Some(file) = file {
            file.as_file().sync_all().map_err(|error| self.unwritten(&error))?;
            file.persist_noclobber(&self.file).map_err(|error| self.unwritten(&error.error))?;
            let with = if self.with_secrets { "with" } else { "without" };
            let text = || format!("exported {count} users {with} password hashes and TOTP secrets\n");
            context.terminal.show(&json!({ "users": count, "with_secrets": self.with_secrets }), text)?;
        }
        Ok(ExitKind::Ok)
    }

    /// The file gets its name when it is complete, because a part of an export looks like a whole one.
    fn create(&self) -> io::Result<Option<NamedTempFile>> {
        if self.file.as_os_str() == "-" {
            return Ok(None);
        }
        if self.file.try_exists()? {
            return Err(io::Error::other("it exists; remove it, or choose another name"));
        }
        NamedTempFile::new_in(self.file.parent().unwrap_or(Path::new("."))).map(Some)
    }

    /// Returns the number of users.
    async fn write_all(
        &self,
        secrets: Option<&HostSecrets>,
        file: &mut Option<NamedTempFile>,
        context: &mut CommandContext<'_>,
    ) -> Result<usize, CommandError> {
        let mut client = BulkClient::new(&self.connection, context).await?;
        let (mut next, mut count) = (Some(String::new()), 0);
        let filter = UserExportFilter { email: self.email.clone(), organization: self.organization.clone() };
        while let Some(cursor) = next {
            let call =
                ExportUsers::call().tenant(&self.tenant).query(&filter).limit(MAX_LIMIT).cursor(&cursor);
            let page: PageOf<Value> = serde_json::from_value(client.get(&call, context).await?.json)
                .map_err(|_| CallError::Strange("the answer is no page of users".to_owned()))?;
            let mut lines = Vec::new();
            for fields in page.items {
                lines.push(ExportLine { id: read_field(&field!(ExportedUser.id), &fields)?, fields });
            }
            if let Some(secrets) = secrets {
                secrets.add_to(&mut lines, &mut context.terminal).await?;
            }
            let text: String = lines.iter().map(|line| line.fields.to_string() + "\n").collect();
            match file {
                Some(file) => file.write_all(text.as_bytes()).map_err(|error| self.unwritten(&error))?,
                None => context.terminal.raw(&text)?,
            }
            count += lines.len();
            next = page.next_cursor;
        }
        Ok(count)
    }

    fn unwritten(&self, error: &io::Error) -> CommandError {
        CommandError::failed(format!("cannot write {}", self.file.display())).because(error.to_string())
    }
}
