//! The forms of companies' directories, SCIM sources and setup links. Each is an entry of a map in the tenant's settings.

use hellojohn_api::operations::sources::GetSourceActivity;
use hellojohn_control::documents::{Directory, FieldPath, ScimSource, SetupLink, Tenant, TenantSettings};
use hellojohn_control::field;
use hellojohn_crypto::pkce::new_verifier;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::sources::activity::SourceFailure;
use hellojohn_service::Error;
use serde_json::{Value, json};

use super::company::{CompanyView, company_names, company_of_directory};
use super::offers::is_sent;
use crate::Shown;
use crate::forms::editor::Editor;
use crate::forms::fields::{DIRECTORY, SCIM_SOURCE, SETUP_LINK};
use crate::frame::api::{ApiProblem, segment};
use crate::frame::visit::{Visit, go_to};
use crate::organizations::connections::with_organization_of_link;

/// A map of the settings.
pub(crate) struct SettingsMap {
    /// Its name in URLs and texts.
    pub(crate) page: &'static str,
    /// The path of an entry in the tenant, by its name.
    pub(crate) entry: fn(&str) -> FieldPath,
}

const DIRECTORIES: SettingsMap =
    SettingsMap { page: "directories", entry: |name| field!(Tenant.settings.directories[name]) };
const SCIM_SOURCES: SettingsMap =
    SettingsMap { page: "scim", entry: |name| field!(Tenant.settings.scim_sources[name]) };
const SETUP_LINKS: SettingsMap =
    SettingsMap { page: "setup_links", entry: |name| field!(Tenant.settings.setup_links[name]) };
pub(crate) static MAPS: [SettingsMap; 3] = [DIRECTORIES, SCIM_SOURCES, SETUP_LINKS];

/// The form of the entry that the path names.
struct ConnectionForm<'a> {
    visit: &'a Visit,
    map: SettingsMap,
    editor: Editor<'a>,
    company: &'a str,
    exists: bool,
}

pub(crate) async fn directory(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let (settings, company) = (&entry.tenant.settings, company_of_directory(&visit.id));
    let exists = settings.directories.contains_key(&visit.id);
    let mut editor = with_organization_of_link(Editor::new(&visit, &DIRECTORY), &visit)
        .section("providers_connection", &["server", "baseDn", "bindDn", "bindPassword", "ca", "enabled"])
        .section("providers_users", &["domains", "bareNames", "linkByEmail", "groupRoles", "attributes"])
        .rest();
    // Otherwise this directory would receive the passwords of other companies' users.
    let is_one_of_many =
        !settings.setup_links.is_empty() || company_names(settings).iter().any(|name| *name != company);
    if !exists && is_one_of_many {
        editor = editor.preset(&field!(Directory.bare_names), json!(false));
    }
    let form =
        ConnectionForm { visit: &visit, map: DIRECTORIES, editor, company, exists }.placed_in(settings);
    let answer = if visit.is_post() { Some(form.save(form.editor.patch()).await) } else { None };
    form.finish(answer).await
}

pub(crate) async fn scim_source(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let settings = &entry.tenant.settings;
    let stored = settings.scim_sources.get(&visit.id);
    let editor = with_organization_of_link(Editor::new(&visit, &SCIM_SOURCE), &visit)
        .section("providers_users", &["domains", "linkByEmail", "groupRoles", "attributes", "enabled"])
        .rest();
    let form = ConnectionForm {
        visit: &visit,
        map: SCIM_SOURCES,
        editor,
        company: &visit.id,
        exists: stored.is_some(),
    }
    .placed_in(settings);
    let has_token = stored.is_some_and(|stored| stored.token.is_some());
    let answer = if visit.is_post() { Some(form.save_scim_source(has_token).await) } else { None };
    form.finish(answer).await
}

pub(crate) async fn setup_link(visit: Visit) -> Shown {
    let entry = visit.read_tenant().await?;
    let settings = &entry.tenant.settings;
    let exists = settings.setup_links.contains_key(&visit.id);
    let editor = with_organization_of_link(Editor::new(&visit, &SETUP_LINK), &visit)
        .section("", &["domains", "expiresAt", "organization"]);
    let form = ConnectionForm { visit: &visit, map: SETUP_LINKS, editor, company: &visit.id, exists }
        .placed_in(settings);
    let answer = if visit.is_post() { Some(form.save_setup_link().await) } else { None };
    form.finish(answer).await
}

impl ConnectionForm<'_> {
    /// Tells the editor where the entry lies. A new entry gets the domains that its company has already.
    fn placed_in(mut self, settings: &TenantSettings) -> Self {
        self.editor = self.editor.at(&(self.map.entry)(&self.visit.id).dotted());
        if !self.exists {
            let company = CompanyView::named(self.visit, settings, self.company);
            // All three documents have this field.
            self.editor = self.editor.preset(&field!(SetupLink.domains), json!(company.domains));
        }
        self
    }

    /// Saves the entry. The answer leads back to the form.
    async fn save(&self, patch: Value) -> Shown {
        let (visit, name) = (self.visit, self.visit.id.as_str());
        self.editor.save_tenant((self.map.entry)(name).patch(patch)).await?;
        go_to(&visit.tenant_page(&format!("/{}/{}?done=saved", self.map.page, segment(name))))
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
        let values = json!({"company": self.company, "token": token, "scim_url": self.public_url("scim/v2")});
        self.visit.show("company_token", values)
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
        let values = json!({"company": self.company, "token": link, "mail_to": visit.value("mail_to"), "failure": failure});
        visit.show("company_token", values)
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
        let form = self.editor.view_in_tenant(problem.as_ref()).await?;
        let last_error = self.read_last_error().await;
        let values = json!({
            "form": form,
            "exists": self.exists,
            "last_error": last_error,
            "page": self.map.page,
            "company": self.company,
            "scim_url": self.public_url("scim/v2"),
            // From the form only: a link must not choose who gets the mail.
            "mail_to": if self.visit.is_post() { self.visit.value("mail_to") } else { "" },
        });
        self.visit.show_again("company_connection", values, problem.as_ref())
    }

    /// `None` too while the tenant's database is down, because the form must still open.
    async fn read_last_error(&self) -> Option<SourceFailure> {
        if !self.exists || self.map.page != DIRECTORIES.page {
            return None;
        }
        let found = self.visit.read(GetSourceActivity::call(&self.visit.slug, &self.visit.id)).await.ok()?;
        found.items.into_iter().find_map(|activity| activity.last_error)
    }

    fn public_url(&self, below: &str) -> String {
        format!("{}/t/{}/{below}", self.visit.public_url(), self.visit.slug)
    }
}
