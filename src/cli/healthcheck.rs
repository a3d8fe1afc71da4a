//! `hellojohn healthcheck`: the probe of a container, whose image has no curl.

use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use hellojohn_api::Operation as _;
use hellojohn_api::operations::health::{GetLiveness, GetReadiness};
use hellojohn_client::{AllowedHosts, ApiClient, CallError, RetryLimits};
use hellojohn_config::value::url::BaseUrl;
use hellojohn_config::{self as config, ServerConfig};

use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use crate::runtime::block_on;

/// Time limit of the request.
const ANSWER: Duration = Duration::from_secs(3);

/// Check that the node on this host is alive
///
/// The command calls GET /livez directly at SERVER_ADDR. Run it with the node's options (--config, --env,
/// --env-file). It needs no master keys. The exit code is 0 or 1, as container engines expect.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn healthcheck
  hellojohn --env-file /etc/hellojohn/node.env healthcheck --ready")]
pub struct Healthcheck {
    /// Call GET /readyz instead, to check that the node can serve users
    #[arg(long)]
    ready: bool,
}

impl Healthcheck {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        // Docker reserves every other code (Dockerfile reference, HEALTHCHECK).
        block_on(self.ask(context)).map_err(|error| CommandError { exit: ExitKind::Failed, ..error })
    }

    async fn ask(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let api = own_node(&config::load_server(&context.inputs()?)?, ANSWER, context)?;
        let no_response = |error: CallError| {
            CommandError::from(error).remedy("start the node, or give this command the node's options")
        };
        let refused =
            |path: &str, status: u16| CommandError::failed(format!("{}{path} answers {status}", api.base()));
        let (status, json) = if self.ready {
            let answer = api.look(GetReadiness::call()).await.map_err(no_response)?;
            if answer.status != 200 {
                let failure = refused(GetReadiness::SPEC.path, answer.status);
                let failing = answer.body().unwrap_or_default().failing.into_iter();
                return Err(failing.fold(failure, |failure, check| failure.because(check.detail)));
            }
            (answer.body()?.status, answer.json)
        } else {
            let answer = api.look(GetLiveness::call()).await.map_err(no_response)?;
            if answer.status != 200 {
                return Err(refused(GetLiveness::SPEC.path, answer.status));
            }
            (answer.body()?.status, answer.json)
        };
        context.terminal.show(&json, || status)?;
        Ok(ExitKind::Ok)
    }
}

/// A client for the node on this host, at its listener.
pub fn own_node(
    server: &ServerConfig,
    limit: Duration,
    context: &CommandContext<'_>,
) -> Result<ApiClient, CommandError> {
    let base = BaseUrl::of_listener(&server.addr, server.tls().is_some())
        .map_err(|invalid| CommandError::failed(format!("SERVER_ADDR {}", invalid.reason)))?;
    let limits = RetryLimits { connect: limit, answer: limit, ..RetryLimits::default() };
    let hosts = AllowedHosts::new(base.clone(), Vec::new());
    let api = ApiClient::new(base, hosts, limits, Arc::clone(&context.rng))?;
    Ok(match server.tls() {
        Some((chain, _)) => api.with_own_certificate(chain.text.expose())?,
        None => api,
    })
}
