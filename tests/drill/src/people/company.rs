//! A company whose links and blocks each node writes, whatever its release, and the other nodes must honour.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hellojohn_domain::runtime::clock::{Clock as _, SystemClock};
use hellojohn_harness::client::NodeAnswer;
use hellojohn_harness::saml_provider::SamlStandIn;
use reqwest::{Method, Url};
use serde_json::{Value, json};

use super::browser::{encoded, headers_of, keep_cookies};
use super::put_documents;
use crate::cluster::node_clients::NodeClients;
use crate::net::NODES;

const SCIM_TOKEN: &str = "0123456789abcdef0123456789abcdef";
const PATIENCE: Duration = Duration::from_secs(10);

/// A tenant with a SAML provider and a SCIM source.
#[derive(Debug)]
pub struct DrillCompany {
    nodes: Arc<NodeClients>,
    provider: SamlStandIn,
    /// The ids of the users so far. Each has logged in once, by its position.
    users: Vec<String>,
}

fn email_of(number: usize) -> String {
    format!("user{number}@company.example")
}

impl DrillCompany {
    /// Makes the tenant. `None` if the older release has neither SAML nor SCIM.
    pub async fn start(nodes: &Arc<NodeClients>, leader: usize) -> Result<Option<Self>, String> {
        let probe =
            nodes.get(leader, "/t/company/scim/v2/Users").await.ok_or("the leader does not answer")?;
        if probe.status == 404 {
            return Ok(None);
        }
        let provider = SamlStandIn::new(SystemClock.now())?;
        let settings = json!({"saml": {}, "socialProviders": {"corp": provider.settings()}, "scimSources": {"hr": {"token": SCIM_TOKEN}}});
        put_documents(nodes, leader, "company", &[("", json!({"settings": settings}))]).await?;
        Ok(Some(Self { nodes: Arc::clone(nodes), provider, users: Vec::new() }))
    }

    /// How many users have a link.
    pub fn links(&self) -> usize {
        self.users.len()
    }

    /// Every node links and blocks a new user. Then every user so far logs in.
    pub async fn check(&mut self, upgraded: [bool; NODES]) -> Result<(), String> {
        for writer in 0..NODES {
            let number = self.users.len();
            let made = self.scim(writer, Method::POST, "", &json!({"userName": email_of(number)})).await?;
            self.users.push(made["id"].as_str().unwrap_or_default().to_owned());
            self.expect_login(writer, number, &email_of(number), true).await?;
            self.check_blocks(writer, number, upgraded).await?;
        }
        for number in 0..self.users.len() {
            // Only the link can find the account, because the provider names an email address that it does not vouch for.
            self.expect_login(
                (number + self.users.len() / NODES) % NODES,
                number,
                "unknown@elsewhere.example",
                true,
            )
            .await?;
        }
        Ok(())
    }

    /// Blocks that `writer` sets hold at every node, and a node of this build lets each party lift only its own.
    async fn check_blocks(
        &self,
        writer: usize,
        number: usize,
        upgraded: [bool; NODES],
    ) -> Result<(), String> {
        let Some(new) =
            (1..=NODES).map(|step| (writer + step) % NODES).find(|node| upgraded.get(*node) == Some(&true))
        else {
            return Ok(());
        };
        let (email, id) = (email_of(number), self.users.get(number).ok_or("no such user")?);
        let switch = async |node, is_active| {
            self.scim(node, Method::PUT, &format!("/{id}"), &json!({"userName": email, "active": is_active}))
                .await
        };
        let administer = async |node, verb: &str, status: u16| {
            let answer = self
                .nodes
                .send_within(
                    PATIENCE,
                    node,
                    Method::POST,
                    &format!("/v1/admin/users/{id}/{verb}?tenant_id=company"),
                    &[],
                    None,
                )
                .await;
            match answer {
                Ok(answer) if answer.status == status => Ok(()),
                other => Err(format!(
                    "company: {verb} at node {node} is not {status}: {:?}",
                    other.map(|answer| answer.code())
                )),
            }
        };
        switch(writer, false).await?;
        administer(new, "enable", 422).await?;
        administer(writer, "disable", 200).await?;
        switch(new, true).await?;
        for node in 0..NODES {
            self.expect_login(node, number, &email, false).await?;
        }
        administer(writer, "enable", 200).await?;
        switch(new, false).await?;
        switch(new, true).await?;
        self.expect_login(writer, number, &email, true).await
    }

    async fn scim(&self, node: usize, method: Method, below: &str, body: &Value) -> Result<Value, String> {
        let headers = [("authorization", format!("Bearer {SCIM_TOKEN}"))];
        let answer = self
            .send(node, method, &format!("/t/company/scim/v2/Users{below}"), &headers, Some(body.to_string()))
            .await?;
        if answer.status < 300 {
            Ok(answer.json())
        } else {
            Err(format!("company: SCIM at node {node}: {}", answer.json()))
        }
    }

    /// Logs the user in at the provider, and compares whether their own account page opens.
    async fn expect_login(&self, node: usize, number: usize, email: &str, opens: bool) -> Result<(), String> {
        let mut jar = BTreeMap::new();
        let begun = self.browse(node, &mut jar, "/v1/auth/social/corp/start?tenant_id=company", None).await?;
        let request = begun.header("location").unwrap_or_default();
        let form =
            self.provider.answer(request, &format!("id{number}"), &[("mail", email)], SystemClock.now())?;
        let acs = Url::parse(&form.url).map_err(|error| error.to_string())?;
        let fields = encoded(&form.fields.each_ref().map(|(name, value)| (*name, value.as_str())));
        let taken = self.browse(node, &mut jar, acs.path(), Some(fields)).await?;
        let back =
            acs.join(taken.header("location").unwrap_or_default()).map_err(|error| error.to_string())?;
        self.browse(node, &mut jar, &format!("{}?{}", back.path(), back.query().unwrap_or_default()), None)
            .await?;
        let page = self.browse(node, &mut jar, "/t/company/account", None).await?;
        if String::from_utf8_lossy(&page.body).contains(&email_of(number)) == opens {
            return Ok(());
        }
        Err(format!(
            "company: at node {node} the login of user {number} {}",
            if opens { "fails" } else { "passes a block" }
        ))
    }

    async fn browse(
        &self,
        node: usize,
        jar: &mut BTreeMap<String, String>,
        path: &str,
        form: Option<String>,
    ) -> Result<NodeAnswer, String> {
        let method = if form.is_some() { Method::POST } else { Method::GET };
        let answer = self.send(node, method, path, &headers_of(jar, form.is_some()), form).await?;
        keep_cookies(jar, &answer);
        Ok(answer)
    }

    async fn send(
        &self,
        node: usize,
        method: Method,
        path: &str,
        headers: &[(&str, String)],
        body: Option<String>,
    ) -> Result<NodeAnswer, String> {
        let answer = self.nodes.send_as_person(PATIENCE, node, method, path, headers, body).await;
        answer.map_err(|silence| format!("company: node {node} does not answer: {silence:?}"))
    }
}
