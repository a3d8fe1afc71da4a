//! `hellojohn admin console-link`: a way to the cluster page when nobody can log in.

use std::sync::Arc;

use clap::Args;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_config::value::url::BaseUrl;
use hellojohn_service::console::{ConsoleTickets, LINK_LIFE};
use hellojohn_service::tokens::break_glass::is_subject;
use serde_json::json;

use crate::node::{node_config, node_name};

/// Print a URL that opens the console's cluster page without a login
///
/// Run the command on the host of a node, with the node's options (--config, --env, --env-file). It also works
/// while PostgreSQL is down.
///
/// The URL works once, and only at that node. It expires after five minutes. The session that it opens is valid at
/// every node for one hour.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn --env-file .local/node1.env admin console-link --sub alice")]
pub struct ConsoleLink {
    /// Name that the audit log records for the session's actions
    #[arg(long, value_name = "NAME", default_value = "console-link")]
    sub: String,
}

impl ConsoleLink {
    pub(super) fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let config = node_config(context)?.config;
        let addr = config.console.addr.as_ref().ok_or_else(|| {
            CommandError::usage("these settings have no console")
                .remedy("set UI_SERVER_ADDR for the node, and give this command the node's options")
        })?;
        if !is_subject(&self.sub) {
            return Err(CommandError::usage("--sub must be 1 to 128 printable ASCII characters"));
        }
        let base = BaseUrl::of_listener(addr, config.server.tls().is_some())
            .map_err(|invalid| CommandError::usage(invalid.reason))?;
        let tickets = ConsoleTickets::new(&config.keys.secretbox_keys(), Arc::clone(&context.rng));
        let tickets = tickets.map_err(|error| CommandError::failed(error.to_string()))?;
        let token = tickets.link(&node_name(&config), &self.sub, context.clock.now());
        let token = token.map_err(|error| CommandError::failed(error.public_text()))?;
        let url = format!("{base}/link?token={}", token.expose());
        context.terminal.show(&json!({"url": url, "expires_in": LINK_LIFE.as_secs()}), || url.clone())?;
        Ok(ExitKind::Ok)
    }
}
