//! `hellojohn cluster certs`.

use std::path::PathBuf;

use clap::Args;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::{CommandError, ExitKind};
use serde_json::json;

use crate::certs;

#[derive(Debug, Args)]
pub struct Certs {
    /// Directory for the files; created if missing
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Name of a node (its NODE_ID); repeatable
    #[arg(long = "node", value_name = "NAME", required = true)]
    nodes: Vec<String>,
    /// Additional DNS name for every certificate, such as RAFT_TLS_SERVER_NAME; repeatable
    #[arg(long = "san", value_name = "NAME")]
    sans: Vec<String>,
    /// Replace existing certificates of these nodes. The CA is always kept
    #[arg(long)]
    overwrite: bool,
}

impl Certs {
    pub(super) fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let options = certs::CertificateOptions { overwrite: self.overwrite, extra_sans: self.sans.clone() };
        let directory = context.directory.join(&self.out);
        let written = certs::generate(&directory, &self.nodes, &options, context.clock.as_ref())
            .map_err(|error| failed(&error))?;
        let files: Vec<String> = written.iter().map(|path| path.display().to_string()).collect();
        context.terminal.show(&json!({ "written": files }), || {
            files.iter().map(|file| format!("wrote {file}\n")).collect()
        })?;
        Ok(ExitKind::Ok)
    }
}

fn failed(error: &certs::CertificateError) -> CommandError {
    let text = error.to_string();
    match error {
        certs::CertificateError::Name { .. } => CommandError::usage(text),
        certs::CertificateError::Exists { .. } => CommandError::new(ExitKind::Conflict, text)
            .remedy("--overwrite replaces the certificates of the nodes that you name"),
        certs::CertificateError::Ca { .. }
        | certs::CertificateError::Io { .. }
        | certs::CertificateError::Certificate { .. } => CommandError::failed(text),
    }
}
