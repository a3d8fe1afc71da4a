//! `hellojohn explain`: what a token, a request id or an authorization request is, and why it was refused.

use clap::Args;
use hellojohn_api::operations::explain::{Explain, ExplainRequest, ExplainedValue, Explanation, NodeRefusal};
use hellojohn_config::text_file;

use super::connection::ApiConnection;
use super::context::CommandContext;
use super::error::{CommandError, ExitKind};
use super::terminal::{cell, pairs, table};
use crate::runtime::block_on;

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
pub struct ExplainArgs {
    /// Token, request id or URL, or - for standard input
    #[arg(value_name = "TEXT")]
    text: String,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ExplainArgs {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            let text = match self.text.as_str() {
                "-" => text_file::read_from(std::io::stdin(), text_file::MIB).map_err(|error| {
                    CommandError::usage("cannot read standard input").because(error.to_string())
                })?,
                text => text.to_owned(),
            };
            let api = self.connection.authorised(context).await?;
            let answer = api.send(Explain::call().body(&ExplainRequest { text: text.into() })).await?;
            let explanation = answer.body()?;
            context.terminal.show(&answer.json, || in_words(&explanation))?;
            Ok(ExitKind::Ok)
        })
    }
}

fn in_words(explanation: &Explanation) -> String {
    let mut text = pairs(&[
        ("it is", cell(&explanation.summary)),
        ("verdict", cell(&explanation.verdict)),
        ("why", cell(&explanation.reason)),
        ("what to do", cell(&explanation.remedy)),
        ("not asked", cell(&explanation.silent_nodes)),
    ]);
    let value_row =
        |value: &ExplainedValue| vec![cell(&value.name), cell(&value.value), cell(&value.meaning)];
    let refusal_row = |NodeRefusal { node, refused }: &NodeRefusal| {
        vec![
            cell(&refused.at),
            cell(node),
            cell(&refused.route),
            cell(&refused.tenant_id),
            cell(&refused.client_id),
            cell(&refused.code),
            cell(&refused.cause),
        ]
    };
    let tables: [(&[_], Vec<_>); 2] = [
        (&["NAME", "VALUE", "MEANING"], explanation.values.iter().map(value_row).collect()),
        (
            &["TIME", "NODE", "ROUTE", "TENANT", "CLIENT", "CODE", "CAUSE"],
            explanation.refusals.iter().map(refusal_row).collect(),
        ),
    ];
    for (headings, rows) in tables {
        if !rows.is_empty() {
            text = format!("{text}\n{}", table(headings, &rows, ""));
        }
    }
    text
}
