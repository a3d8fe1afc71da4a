//! `hellojohn explain`: what a token, a request id or an authorization request is, and why it was refused.

use clap::Args;
use hellojohn_config::text_file;
use serde_json::{Value, json};

use super::connection::ApiConnection;
use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use super::terminal::{cell, pairs, table};

/// Explain a token, a request id or an authorization request
///
/// The command shows what the input is, why it was refused and what to do. Each node remembers its last 10,000
/// refusals, and all nodes are searched. The input is not stored.
///
/// Pass a token on standard input to keep it out of the shell's history.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn explain 0f9c6a3e5b0d4c7f8a1b2c3d4e5f6071
  hellojohn explain 'https://id.example.com/oauth2/authorize?client_id=grafana&response_type=code'
  echo \"$TOKEN\" | hellojohn explain -")]
pub struct Explain {
    /// Token, request id or URL, or - for standard input
    #[arg(value_name = "TEXT")]
    text: String,
    #[command(flatten)]
    connection: ApiConnection,
}

impl Explain {
    pub async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let text = match self.text.as_str() {
            "-" => text_file::read_from(std::io::stdin(), text_file::MIB).map_err(|error| {
                CommandError::usage("cannot read standard input").because(error.to_string())
            })?,
            text => text.to_owned(),
        };
        let api = self.connection.authorised(context).await?;
        let told = api.post("/v1/admin/explain", &json!({"text": text})).await?.body;
        context.terminal.show(&told, || in_words(&told))?;
        Ok(ExitKind::Ok)
    }
}

fn in_words(told: &Value) -> String {
    let mut text = pairs(&[
        ("it is", cell(told, "/summary")),
        ("verdict", cell(told, "/verdict")),
        ("why", cell(told, "/reason")),
        ("what to do", cell(told, "/remedy")),
        ("not asked", cell(told, "/silent_nodes")),
    ]);
    let tables: [(_, &[_], &[_]); 2] = [
        ("values", &["NAME", "VALUE", "MEANING"], &["/name", "/value", "/meaning"]),
        (
            "refusals",
            &["TIME", "NODE", "ROUTE", "TENANT", "CLIENT", "CODE", "CAUSE"],
            &["/at", "/node", "/route", "/tenant_id", "/client_id", "/code", "/cause"],
        ),
    ];
    for (member, headings, columns) in tables {
        let row = |item: &Value| columns.iter().map(|column| cell(item, column)).collect();
        let rows: Vec<Vec<String>> = told[member].as_array().into_iter().flatten().map(row).collect();
        if !rows.is_empty() {
            text = format!("{text}\n{}", table(headings, &rows, ""));
        }
    }
    text
}
