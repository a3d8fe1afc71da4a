//! `clients put --for` with a reverse proxy.

use hellojohn_domain::applications::{PROXY_SCOPES, ProxyPreset, proxy_client};
use serde_json::{Map, Value, json};

use super::application::fetch_metadata;
use super::{PutClientArgs, describe, scopes};
use crate::cli::context::CommandContext;
use crate::cli::error::CommandError;

impl PutClientArgs {
    pub(super) async fn put_proxy_preset(
        &self,
        preset: &ProxyPreset,
        given: Map<String, Value>,
        context: &mut CommandContext<'_>,
    ) -> Result<(), CommandError> {
        let mut connection = self.client.connection.clone();
        let Some(url) = connection.address.url.take().filter(|url| url.url().path() == "/") else {
            let missing =
                format!("--for {} needs the URL of the site to protect, without a path", preset.name);
            return Err(CommandError::usage(missing).remedy("add --url https://app.example.com"));
        };
        let origin = url.url().origin().ascii_serialization();
        let api = connection.authorised(context).await?;
        let provider = fetch_metadata(&api, &self.client.tenant).await?;
        let mut client = match api.find(&self.client.path()).await? {
            // Its other sites and uses must go on working.
            Some(stored) => {
                let mut origins = stored.body["proxy"]["origins"].as_array().cloned().unwrap_or_default();
                if !origins.contains(&json!(origin)) {
                    origins.push(json!(origin));
                }
                Map::from_iter([("proxy".to_owned(), json!({"origins": origins}))])
            }
            None => {
                scopes::add_missing(&api, &self.client.tenant, &PROXY_SCOPES).await?;
                proxy_client(&origin)
            }
        };
        client.extend(given);
        let answer = self.put(&api, &client, context).await?;
        let steps = preset.steps(&origin, self.client.client_id.as_str(), &provider);
        let mut body = answer.body.clone();
        body["application"]["steps"] =
            steps.iter().map(|(place, lines)| json!({"place": place, "lines": lines})).collect();
        context.terminal.show(&body, || {
            let steps: Vec<_> =
                steps.iter().map(|(place, lines)| format!("\n# {place}\n\n{lines}\n")).collect();
            format!("{}\nEnter in {}:\n{}", describe(&answer), preset.title, steps.concat())
        })
    }
}
