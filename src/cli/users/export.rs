//! `hellojohn users export`: the users of a tenant, as `users import` reads them.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use clap::Args;
use hellojohn_api::page::MAX_LIMIT;
use hellojohn_control::Slug;
use hellojohn_domain::user::UserId;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use tempfile::NamedTempFile;

use super::host_secrets::HostSecrets;
use super::sender::BulkClient;
use crate::cli::api::{CallError, escaped};
use crate::cli::connection::ApiConnection;
use crate::cli::context::CommandContext;
use crate::cli::error::{CommandError, ExitKind};

/// Export the users of a tenant in the form that `users import` reads
///
/// The command writes JSON Lines with each user's id, username, profile, status, roles and groups. It leaves out sys:
/// roles, mapped roles, links, passkeys, phone numbers and recovery codes.
///
/// --with-secrets works only on the host of a node, with the node's options. It reads the user database and
/// SECRETBOX_MASTER_KEY. The TOTP secrets in the export are not encrypted.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn users export --tenant acme | jq -r .email
  hellojohn --env-file .local/node1.env users export users.jsonl --tenant acme --with-secrets")]
pub struct ExportUsers {
    /// New file, which only you can read, or - for standard output
    #[arg(value_name = "FILE", default_value = "-")]
    file: PathBuf,
    /// Tenant of the users
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    /// Add password hashes and TOTP secrets
    #[arg(long)]
    with_secrets: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

/// A user. The fields of a newer node pass through.
#[derive(Serialize, Deserialize)]
pub(super) struct ExportLine {
    pub(super) id: UserId,
    #[serde(flatten)]
    pub(super) fields: Map<String, Value>,
}

#[derive(Deserialize)]
struct ExportPage {
    items: Vec<ExportLine>,
    next_cursor: Option<String>,
}

impl ExportUsers {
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
        let first = format!("/v1/admin/users/export?tenant_id={}&limit={MAX_LIMIT}", self.tenant);
        let (mut next, mut count) = (Some(first.clone()), 0);
        while let Some(path) = next {
            let mut page: ExportPage = serde_json::from_value(client.get(&path, context).await?)
                .map_err(|_| CallError::Strange("the answer is no page of users".to_owned()))?;
            if let Some(secrets) = secrets {
                secrets.add_to(&mut page.items, &mut context.terminal).await?;
            }
            let text: String = page.items.iter().map(|line| json!(line).to_string() + "\n").collect();
            match file {
                Some(file) => file.write_all(text.as_bytes()).map_err(|error| self.unwritten(&error))?,
                None => context.terminal.raw(&text)?,
            }
            count += page.items.len();
            next = page.next_cursor.map(|cursor| format!("{first}&cursor={}", escaped(&cursor)));
        }
        Ok(count)
    }

    fn unwritten(&self, error: &io::Error) -> CommandError {
        CommandError::failed(format!("cannot write {}", self.file.display())).because(error.to_string())
    }
}
