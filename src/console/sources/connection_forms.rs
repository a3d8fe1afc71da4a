//! The forms of directories, SCIM sources and setup links. Each is an entry of a map in the tenant's settings.

use hellojohn_control::documents::{Directory, FieldPath, ScimSource, SetupLink, TenantSettings};
use hellojohn_control::{TenantEntry, field};
use hellojohn_crypto::pkce::new_verifier;
use hellojohn_domain::accounts::email::Email;
use hellojohn_service::{AdminTask, Error};
use serde_json::{Value, json};

use super::connection_status::read_status;
use super::connections::{ConnectionKind, free_name, link_name, list_names, proposed_domains};
use super::offers::is_sent;
use crate::Shown;
use crate::forms::editor::Editor;
use crate::forms::fields::{DIRECTORY, SCIM_SOURCE, SETUP_LINK};
use crate::frame::api::ApiProblem;
use crate::frame::visit::{Visit, go_to};
use crate::organizations::connections::with_organization_of_link;

/// The form of the entry that the path names. Without a name in the path, it asks for one and adds the entry.
struct ConnectionForm<'a> {
    visit: &'a Visit,
    entry: &'a TenantEntry,
    kind: ConnectionKind,
    editor: Editor<'a>,
    name: String,
    exists: bool,
}

pub(crate) async fn directory(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let settings = &entry.tenant.settings;
    let mut editor = with_organization_of_link(Editor::new(&visit, &DIRECTORY), &visit)
        .section("providers_connection", &["server", "baseDn", "bindDn", "bindPassword", "ca", "enabled"])
        .section("providers_users", &["domains", "bareNames", "linkByEmail", "groupRoles", "attributes"])
        .fold_unless_set(
            "connection_searches",
            &["userSearchBase", "userSearchFilter", "groupSearchBase", "groupSearchFilter"],
        )
        .fold("connection_owner", &["organization", "bySetupLink", "checkAddress"]);
    // Otherwise this directory would receive the passwords of other connections' users.
    let is_one_of_many = !settings.setup_links.is_empty()
        || list_names(settings, None).iter().any(|(name, _)| link_name(name) != link_name(&visit.id));
    if !settings.directories.contains_key(&visit.id) && is_one_of_many {
        editor = editor.preset(&field!(Directory.bare_names), json!(false));
    }
    let form = ConnectionForm::new(&visit, &entry, ConnectionKind::Ldap, editor)?;
    let answer = if visit.is_post() { Some(form.save(form.editor.patch()).await) } else { None };
    Box::pin(form.finish(answer)).await
}

pub(crate) async fn scim_source(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let stored = entry.tenant.settings.scim_sources.get(&visit.id);
    let editor = with_organization_of_link(Editor::new(&visit, &SCIM_SOURCE), &visit)
        .section("providers_users", &["domains", "linkByEmail", "groupRoles", "attributes", "enabled"])
        .fold("connection_own_token", &["token"])
        .fold("connection_owner", &["organization", "bySetupLink"]);
    let form = ConnectionForm::new(&visit, &entry, ConnectionKind::Scim, editor)?;
    let has_token = stored.is_some_and(|stored| stored.token.is_some());
    let answer = if visit.is_post() { Some(form.save_scim_source(has_token).await) } else { None };
    Box::pin(form.finish(answer)).await
}

pub(crate) async fn setup_link(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let editor = with_organization_of_link(Editor::new(&visit, &SETUP_LINK), &visit)
        .section("", &["domains", "expiresAt", "organization"]);
    let form = ConnectionForm::new(&visit, &entry, ConnectionKind::Link, editor)?;
    let answer = if visit.is_post() { Some(form.save_setup_link().await) } else { None };
    Box::pin(form.finish(answer)).await
}

/// What the nodes and the tenant's budget allow a directory's server, so that the form says it before a login fails.
fn describe_networks(visit: &Visit, settings: &TenantSettings) -> Value {
    let is_of_installation = visit.rights().check_installation().is_ok();
    let of_nodes = &visit.app().settings.server.directory_networks;
    let of_tenant = settings.budgets().directory_networks;
    let is_checked = settings.directories.get(&visit.id).map_or(!is_of_installation, |own| own.check_address);
    let needs_budget = is_checked || !of_tenant.is_empty();
    // A tenant's own administrators must not learn the networks of other tenants.
    let shown: Vec<_> = of_nodes.iter().filter(|_| is_of_installation).map(ToString::to_string).collect();
    json!({
        "nodes_have_none": of_nodes.is_empty(),
        "of_nodes": shown,
        "needs_budget": needs_budget,
        "of_tenant": of_tenant,
    })
}

impl<'a> ConnectionForm<'a> {
    /// Tells the editor where the entry lies.
    fn new(
        visit: &'a Visit,
        entry: &'a TenantEntry,
        kind: ConnectionKind,
        editor: Editor<'a>,
    ) -> Result<Self, Error> {
        let settings = &entry.tenant.settings;
        let exists = kind.has(settings, &visit.id);
        let name = if visit.id.is_empty() {
            visit.rights().check_task(AdminTask::Manage)?;
            match kind {
                _ if visit.is_post() => visit.value("name").to_lowercase(),
                // Its name decides what it reaches, so the visitor chooses it.
                ConnectionKind::Link => String::new(),
                _ => free_name(settings, kind.name()),
            }
        } else {
            visit.id.clone()
        };
        let mut editor = editor.at(&kind.entry(&name).dotted());
        if !exists {
            // All three documents have this field.
            editor = editor.preset(&field!(SetupLink.domains), proposed_domains(visit, settings, &visit.id));
        }
        Ok(Self { visit, entry, kind, editor, name, exists })
    }

    /// Saves the entry. The answer leads back to the form.
    async fn save(&self, patch: Value) -> Shown {
        if self.name.is_empty() {
            return Err(Error::invalid_field("name", "required", "is empty; enter a short name").into());
        }
        if !self.exists && self.kind.has(&self.entry.tenant.settings, &self.name) {
            return Err(ApiProblem::name_taken());
        }
        self.editor.save_tenant(self.kind.entry(&self.name).patch(patch)).await?;
        go_to(&format!("{}?done=saved", self.url()))
    }

    /// Saves the entry with a new token, and returns that.
    async fn save_with_token(&self, field: &FieldPath) -> Result<String, ApiProblem> {
        let (mut patch, token) = (self.editor.patch(), new_verifier(self.visit.app().rng.as_ref()));
        field.set(&mut patch, json!(token.expose()));
        self.save(patch).await?;
        Ok(token.expose().to_owned())
    }

    async fn save_scim_source(&self, has_token: bool) -> Shown {
        let (patch, field) = (self.editor.patch(), field!(ScimSource.token));
        if patch.get(field.name()).map_or(has_token, Value::is_string) && !is_sent(self.visit, "renew", "1") {
            return self.save(patch).await;
        }
        let token = self.save_with_token(&field).await?;
        let values = json!({"back": self.url(), "token": token, "scim_url": self.public_url("scim/v2")});
        self.visit.show("connection_token", values)
    }

    /// A stored token is never read back, so a mail always carries a new link.
    async fn save_setup_link(&self) -> Shown {
        let visit = self.visit;
        let to = Some(visit.value("mail_to")).filter(|to| !to.is_empty()).map(Email::parse).transpose();
        let to = to.map_err(|why| Error::invalid_field("email", "invalid_email", why.to_string()))?;
        if self.exists && to.is_none() && !is_sent(visit, "renew", "1") {
            return self.save(self.editor.patch()).await;
        }
        let token = self.save_with_token(&field!(SetupLink.token)).await?;
        let link = self.public_url(&format!("setup?token={token}"));
        // The link is shown whatever happens to the mail.
        let failure = match &to {
            Some(to) => Box::pin(self.mail_link(to, &link))
                .await
                .unwrap_or_else(|error| Err(error.code().title().to_owned()))
                .err(),
            None => None,
        };
        let values =
            json!({"back": self.url(), "token": link, "mail_to": visit.value("mail_to"), "failure": failure});
        visit.show("connection_token", values)
    }

    async fn mail_link(&self, to: &Email, link: &str) -> Result<Result<(), String>, Error> {
        let (visit, tenant) = (self.visit, self.visit.tenant()?);
        let login =
            visit.user.as_ref().and_then(|user| user.login.as_ref()).ok_or_else(Error::no_credentials)?;
        let account = login.sending_account();
        visit.app().mail_samples.send_setup_link(&visit.administrator()?, account, &tenant, to, link).await
    }

    /// The answer to a form that was saved, or else the form with its refusal.
    async fn finish(&self, answer: Option<Shown>) -> Shown {
        let problem = match answer {
            Some(Ok(response)) => return Ok(response),
            Some(Err(refusal)) => Some(refusal),
            None => None,
        };
        let (visit, tenant) = (self.visit, &self.entry.tenant);
        let form = if visit.id.is_empty() {
            // Another entry can have the name that was typed.
            self.editor.view(&Value::Null, visit.read_tenant().await?.tenant.revision, problem.as_ref())
        } else {
            self.editor.view_in_tenant(problem.as_ref()).await?
        };
        let status = read_status(visit, &tenant.settings, self.kind).await;
        let values = json!({
            "form": form,
            "exists": self.exists,
            "status": status,
            "networks": (self.kind == ConnectionKind::Ldap).then(|| describe_networks(visit, &tenant.settings)),
            "kind": self.kind.name(),
            "page": self.kind.page(),
            "name": self.name,
            "scim_url": self.public_url("scim/v2"),
            // From the form only: a link must not choose who gets the mail.
            "mail_to": if self.visit.is_post() { self.visit.value("mail_to") } else { "" },
        });
        self.visit.show_again("connection", values, problem.as_ref())
    }

    fn url(&self) -> String {
        self.kind.url(self.visit, &self.name)
    }

    fn public_url(&self, below: &str) -> String {
        format!("{}/t/{}/{below}", self.visit.public_url(), self.visit.slug)
    }
}
