//! `hellojohn login` and `hellojohn logout`: a session of the command line, by the device grant (RFC 8628).

use std::time::Duration;

use clap::Args;
use hellojohn_client::{ApiClient, CallError, TokenClient, secret_in};
use hellojohn_control::documents::client::DEVICE_GRANT;
use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::oauth::consent::ADMIN_SCOPE;
use serde_json::{Value, json};

use super::connection::NodeAddress;
use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use super::login_file::LoginFile;
use super::terminal::{cell, pairs};
use crate::runtime::block_on;

/// RFC 8628 §3.5.
const POLL_STEP: Duration = Duration::from_secs(5);
/// The lifetime of a device code.
const LONGEST_WAIT: Duration = Duration::from_secs(10 * 60);

/// Log in with a browser, for the commands that follow
///
/// The command shows a link and a code, which you confirm on any machine. Later commands for the same URL use this
/// login unless they have other credentials.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  export HELLOJOHN_ADMIN_URL=https://id.example.com
  hellojohn login
  hellojohn login --tenant acme")]
pub struct LoginCommand {
    /// Tenant of your account
    #[arg(long, value_name = "SLUG", default_value = "local", value_parser = Slug::parse)]
    tenant: Slug,
    /// Public client with the grants device_code and refresh_token
    #[arg(long, value_name = "CLIENT_ID", default_value = "hellojohn-cli", value_parser = ClientId::parse)]
    client: ClientId,
    #[command(flatten)]
    address: NodeAddress,
}

/// End the session that the command login has started
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn logout --url https://id.example.com")]
pub struct LogoutCommand {
    #[command(flatten)]
    address: NodeAddress,
}

impl LoginCommand {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            let api = self.address.open(context)?;
            let file = LoginFile::of(context, &api).ok_or_else(|| {
                CommandError::usage("there is no directory for the login")
                    .remedy("set HOME or XDG_STATE_HOME")
            })?;
            let client = TokenClient { tenant: self.tenant.clone(), client_id: self.client.clone() };
            // Without `scope`, the client's scopes count.
            let started = match api.post_oauth(&client, "device_authorization", &[]).await {
                Err(CallError::Refused(refusal)) if refusal.code.ends_with("_client") => {
                    return Err(self.unfit_client());
                }
                other => other?,
            };
            let [link, code] = ["verification_uri_complete", "user_code"].map(|name| cell(&started[name]));
            context.terminal.note(&format!("open {link} and confirm the code {code}"));
            let device_code = secret_in(&started, "device_code")?;
            let tokens =
                tokio::time::timeout(LONGEST_WAIT, poll_tokens(&api, &client, device_code.expose())).await;
            let tokens = tokens.map_err(|_| not_logged_in("the code has expired"))??;
            file.save(client, &secret_in(&tokens, "refresh_token").map_err(|_| self.unfit_client())?).await?;
            let scope = cell(&tokens["scope"]);
            if !scope.split(' ').any(|name| name == ADMIN_SCOPE) {
                context
                    .terminal
                    .note("the client lacks the scope sys:admin, which administrators' commands need");
            }
            let (url, path) = (api.base().to_string(), file.path().display().to_string());
            let result = json!({"url": url, "scope": scope, "file": path});
            context
                .terminal
                .show(&result, || pairs(&[("logged in at", url), ("scopes", scope), ("stored in", path)]))?;
            Ok(ExitKind::Ok)
        })
    }

    fn unfit_client(&self) -> CommandError {
        let Self { tenant, client, .. } = self;
        let what = format!(
            "the tenant {tenant} has no public client {client} with the grants device_code and refresh_token"
        );
        CommandError::new(ExitKind::NotAuthorised, what).remedy(format!(
            "as sys:admin, run once: hellojohn admin scopes put --tenant {tenant} sys:admin && hellojohn admin clients put \
             --tenant {tenant} {client} --grant-type device_code --grant-type refresh_token \
             --scope openid --scope profile:read --scope sys:admin"
        ))
    }
}

/// The caller limits the time.
async fn poll_tokens(
    api: &ApiClient,
    client: &TokenClient,
    device_code: &str,
) -> Result<Value, CommandError> {
    let (grant, mut interval) = ([("grant_type", DEVICE_GRANT), ("device_code", device_code)], POLL_STEP);
    loop {
        tokio::time::sleep(interval).await;
        match api.post_oauth(client, "token", &grant).await {
            Err(CallError::Refused(refusal)) if refusal.code == "authorization_pending" => {}
            Err(CallError::Refused(refusal)) if refusal.code != "slow_down" && refusal.status < 429 => {
                return Err(not_logged_in(&refusal.detail));
            }
            // The request outlasts the failure of a node.
            Err(CallError::Refused(_) | CallError::Unreachable { .. } | CallError::Broken { .. }) => {
                interval += POLL_STEP;
            }
            other => return Ok(other?),
        }
    }
}

fn not_logged_in(why: &str) -> CommandError {
    CommandError::new(ExitKind::NotAuthorised, "you are not logged in")
        .because(why)
        .remedy("run the command again, and allow it in the browser")
}

impl LogoutCommand {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            let api = self.address.open(context)?;
            let file = LoginFile::find(context, &api);
            if let Some(file) = &file {
                file.revoke(&api).await?;
            }
            let (url, label) =
                (api.base().to_string(), if file.is_some() { "logged out at" } else { "no login for" });
            let result = json!({"url": url, "logged_out": file.is_some()});
            context.terminal.show(&result, || pairs(&[(label, url)]))?;
            Ok(ExitKind::Ok)
        })
    }
}
