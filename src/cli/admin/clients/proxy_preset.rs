//! `clients put --for` with a reverse proxy.

use hellojohn_api::operations::clients::GetClient;
use hellojohn_api::operations::cluster::GetCluster;
use hellojohn_control::documents::{Client, ClientProxy};
use hellojohn_control::field;
use hellojohn_control::format::CLAIMS_FORMAT;
use hellojohn_domain::applications::{PROXY_SCOPES, ProxyPreset, proxy_client};
use serde_json::{Map, Value, json};

use super::application::fetch_metadata;
use super::{PutClientArgs, describe, scopes};
use crate::context::CommandContext;
use crate::error::CommandError;

const UPGRADE_WARNING: &str = "warning: use these lines only when the upgrade from version 0.2 is final. A node of that version \
    lacks their URLs, and lets every OPTIONS request of Envoy's ext_authz pass without a login.";

impl PutClientArgs {
    pub(super) async fn put_proxy_preset(
        &self,
        preset: &ProxyPreset,
        mut given: Map<String, Value>,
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
        let mut client = match api.find(GetClient::call(&self.client.tenant, &self.client.client_id)).await? {
            // Its other sites and uses must go on working.
            Some(stored) => {
                let mut origins =
                    field!(Client.proxy.origins).of(&stored.json).as_array().cloned().unwrap_or_default();
                if !origins.contains(&json!(origin)) {
                    origins.push(json!(origin));
                }
                let proxy = field!(ClientProxy.origins).patch(origins.into());
                Map::from_iter([(field!(Client.proxy).name().to_owned(), proxy)])
            }
            None => {
                scopes::add_missing(&api, &self.client.tenant, &PROXY_SCOPES).await?;
                proxy_client(&origin)
            }
        };
        // Options that set only the headers must not replace the site.
        if let Some(proxy) = given.get_mut(field!(Client.proxy).name()).and_then(Value::as_object_mut) {
            let origins = field!(ClientProxy.origins);
            let ours = client.get(field!(Client.proxy).name()).map(|ours| origins.of(ours).clone());
            proxy.entry(origins.name()).or_insert(ours.unwrap_or_default());
        }
        client.extend(given);
        let answer = self.put(&api, &client, context).await?;
        let headers = field!(Client.proxy.headers).of(&answer.json).as_object();
        let headers: Vec<&str> = headers.into_iter().flat_map(Map::keys).map(String::as_str).collect();
        let steps = preset.steps(&origin, self.client.client_id.as_str(), &headers, &provider);
        let mut body = answer.json.clone();
        body["application"]["steps"] =
            steps.iter().map(|(place, lines)| json!({"place": place, "lines": lines})).collect();
        // A caller who may not read the cluster's format is warned too.
        if !api.read(GetCluster::call()).await.is_ok_and(|cluster| cluster.format >= CLAIMS_FORMAT) {
            context.terminal.note(UPGRADE_WARNING);
        }
        context.terminal.show(&body, || {
            let steps: Vec<_> =
                steps.iter().map(|(place, lines)| format!("\n# {place}\n\n{lines}\n")).collect();
            format!("{}\nEnter in {}:\n{}", describe(&answer), preset.title, steps.concat())
        })
    }
}
