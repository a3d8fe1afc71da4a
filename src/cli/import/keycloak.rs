//! `hellojohn import keycloak`.

use std::path::PathBuf;

use clap::Args;
use hellojohn_api::operations::discovery::GetOpenidConfiguration;
use hellojohn_api::operations::import::{ImportedUserSchema, LineStatus};
use hellojohn_api::operations::keys::{ImportTenantKey, KeyImport, ListTenantKeys};
use hellojohn_api::operations::tenants::GetTenant;
use hellojohn_client::ApiClient;
use hellojohn_control::documents::Tenant;
use hellojohn_control::validate::DocumentErrors;
use hellojohn_control::{Slug, field};
use hellojohn_import::keycloak::{
    ConvertedRealm, RealmKey, convert_realm, fill_placeholders, find_signing_key,
};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use serde_json::Value;
use url::Url;

use super::organizations::import_organizations;
use super::proxy_rules::KeycloakProxyRules;
use super::realm_files;
use super::report::{RealmImportOutcome, show_report};
use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::{CommandError, ExitKind};
use crate::files::apply_tenant;
use crate::terminal::cell;
use crate::users::report::LineCounts;
use crate::users::sender::{BulkClient, NotSent};

/// Fewer than the route takes, because each link costs two statements.
const USERS_PER_REQUEST: usize = 200;
const CHANGE_MESSAGE: &str = "Import from Keycloak";
/// What Keycloak encodes of a realm's name in its issuer, besides all that is not ASCII.
const ENCODED: &AsciiSet = &CONTROLS.add(b' ');

/// Move a realm of Keycloak into a new tenant
///
/// The command writes the realm's settings, clients, roles and groups as configuration files, applies them, and
/// imports the users. It lists what cannot come along. It prints the proxy rules that keep Keycloak's URLs.
///
/// You can run it again. It then applies the existing files with your edits, and adds the new users.
/// The exit code is 1 if a user was refused.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  hellojohn import keycloak realm.json --keycloak-url https://sso.acme.example --dry-run
  hellojohn import keycloak realm.json --keycloak-url https://sso.acme.example --compatible
  hellojohn import keycloak realm.json --keycloak-url https://sso.acme.example \\
    --public-url https://sso.acme.example
  hellojohn import keycloak export/shop-*.json --keycloak-url https://sso.acme.example --keep-key")]
pub struct ImportKeycloak {
    /// Files of one realm, from kc.sh export or written by hand
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// URL of Keycloak, up to /realms. It is never called [default: the realm's frontend URL]
    #[arg(long, value_name = "URL")]
    keycloak_url: Option<String>,
    /// Tenant to create [default: made from the realm's name]
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Option<Slug>,
    /// Directory for the configuration files
    #[arg(long, value_name = "DIR", default_value = "hellojohn-config")]
    out: PathBuf,
    /// URL of the tenant's login pages. Passkeys come along if they work at its host. Any URL but the installation's
    /// becomes the tenant's own domain
    #[arg(long, value_name = "URL", value_parser = parse_origin)]
    public_url: Option<Url>,
    /// Go on signing with the realm's RS256 key
    #[arg(long)]
    keep_key: bool,
    /// Keep wildcard paths, applications' own schemes, short secrets and the password grant, as exceptions
    #[arg(long)]
    compatible: bool,
    /// Fill the placeholders in the files from environment variables
    #[arg(long)]
    fill_placeholders: bool,
    /// Only list what cannot come along. This needs no node, and writes nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ImportKeycloak {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let mut realm = realm_files::read(&self.files)?;
        let unfilled = fill_placeholders(&mut realm, self.fill_placeholders.then_some(&context.env));
        let name = realm["realm"].as_str().unwrap_or_default();
        let slug = self.tenant.clone().or_else(|| slug_of(name));
        let slug = slug.ok_or_else(|| {
            CommandError::usage("the realm's name gives no slug").remedy("name the tenant with --tenant")
        })?;
        let issuer = self.issuer(&realm, name)?;
        let key = find_signing_key(&realm).filter(|_| self.keep_key);
        if self.keep_key && key.is_none() {
            return Err(CommandError::usage("the export lacks the private part of the active RS256 key")
                .remedy("use a file from kc.sh export, or leave out --keep-key"));
        }
        let login_host = self.public_url.as_ref().and_then(Url::domain);
        let mut converted = convert_realm(realm, &slug, issuer.as_str(), self.compatible, login_host);
        if self.takes_keycloaks_origin(&issuer) {
            converted.notes.add(
                "--public-url",
                "The proxy rule gives Keycloak's whole host to this tenant, so other realms are no longer served there.",
                "To keep them, pass a host below Keycloak's.",
            );
        }
        for name in &unfilled {
            converted.notes.add(
                name,
                "Placeholders are not filled. URLs, secrets and passwords that have one are left out.",
                "Set these environment variables, and pass --fill-placeholders.",
            );
        }
        if key.is_none() {
            converted.notes.add(
                "realm",
                "The tenant gets a new signing key.",
                "Pass --keep-key if an application pins the key.",
            );
        }
        let outcome = if self.dry_run {
            None
        } else {
            Some(Box::pin(self.import(&mut converted, &slug, &issuer, key.as_ref(), context)).await?)
        };
        show_report(&converted, &slug, issuer.as_str(), outcome.as_ref(), context)?;
        Ok(if outcome.is_some_and(|outcome| outcome.users.refused > 0) {
            ExitKind::Failed
        } else {
            ExitKind::Ok
        })
    }

    fn takes_keycloaks_origin(&self, issuer: &Url) -> bool {
        self.public_url.as_ref().is_some_and(|url| url.origin() == issuer.origin())
    }

    /// Makes `--public-url` the tenant's own domain, unless the installation's pages are at its host.
    fn set_own_domain(&self, converted: &mut ConvertedRealm, authorization_endpoint: &str) {
        let Some(url) = &self.public_url else { return };
        if !Url::parse(authorization_endpoint).is_ok_and(|ours| ours.host_str() == url.host_str())
            && let Some(settings) = converted.tenant.get_mut("settings")
        {
            settings["publicUrl"] = url.origin().ascii_serialization().into();
        }
    }

    fn issuer(&self, realm: &Value, name: &str) -> Result<Url, CommandError> {
        let base =
            self.keycloak_url.as_deref().or(realm["attributes"]["frontendUrl"].as_str()).unwrap_or_default();
        let path = realm_path(name)?;
        let issuer = format!("{}{path}", base.trim_end_matches('/').trim_end_matches(path.as_str()));
        let mut errors = DocumentErrors::default();
        errors.web_url("issuer", &issuer);
        let is_plain = is_plain_url(issuer.trim_end_matches(path.as_str()));
        Url::parse(&issuer).ok().filter(|_| is_plain && errors.into_result().is_ok()).ok_or_else(|| {
            CommandError::usage(format!("{issuer} cannot be the issuer"))
                .because("it must be an https URL of letters, digits and ._-")
                .remedy("pass the URL by which applications know Keycloak as --keycloak-url")
        })
    }

    async fn import(
        &self,
        converted: &mut ConvertedRealm,
        slug: &Slug,
        issuer: &Url,
        key: Option<&RealmKey>,
        context: &mut CommandContext<'_>,
    ) -> Result<RealmImportOutcome, CommandError> {
        converted.hash_plain_passwords().map_err(|error| {
            CommandError::failed("cannot hash the passwords that are in plain text")
                .because(error.to_string())
        })?;
        let api = self.connection.authorised(context).await?;
        // The users of another tenant would get the realm's applications, and the realm's users theirs.
        let existing = api.find(GetTenant::call(slug)).await?;
        let own_issuer = field!(Tenant.settings.issuer_override);
        if existing.is_some_and(|tenant| own_issuer.of(&tenant.json).as_str() != Some(issuer.as_str())) {
            return Err(CommandError::new(
                ExitKind::Conflict,
                format!("the tenant {slug} exists with another issuer"),
            )
            .remedy("name a new tenant with --tenant"));
        }
        let installation = api.read(GetOpenidConfiguration::call()).await?;
        self.set_own_domain(converted, &installation.authorization_endpoint);
        let passed_on =
            self.public_url.as_ref().filter(|_| self.takes_keycloaks_origin(issuer)).unwrap_or(issuer);
        let directory = context.directory.join(&self.out);
        let tenant_file = directory.join(slug.as_str()).join("tenant.yaml");
        if tenant_file.exists() {
            converted.notes.add(
                slug.as_str(),
                "The existing configuration files were applied, without later changes in Keycloak.",
                "To convert the realm again, remove the tenant's directory.",
            );
        } else {
            realm_files::write(&directory, slug, converted)?;
        }
        Box::pin(apply_tenant(context, &api, &directory, slug, CHANGE_MESSAGE)).await?;
        if Box::pin(import_organizations(&api, context.rng.as_ref(), slug, &tenant_file, converted)).await? {
            Box::pin(apply_tenant(context, &api, &directory, slug, CHANGE_MESSAGE)).await?;
        }
        if let Some(key) = key {
            Box::pin(import_key(&api, slug, key))
                .await
                .map_err(|error| error.while_doing("cannot import the signing key"))?;
        }
        let users = Box::pin(self.import_users(converted, slug, context)).await;
        let users = users.map_err(|error| {
            error.while_doing("cannot import all users").because("a second run adds the missing ones")
        })?;
        Ok(RealmImportOutcome {
            directory,
            users,
            proxy: KeycloakProxyRules::new(passed_on, &installation.issuer, slug),
        })
    }

    async fn import_users(
        &self,
        converted: &mut ConvertedRealm,
        slug: &Slug,
        context: &CommandContext<'_>,
    ) -> Result<LineCounts, CommandError> {
        let mut sender = BulkClient::new(&self.connection, context).await?;
        let mut counts = LineCounts::default();
        let mut batches: Vec<&[Value]> = converted.users.chunks(USERS_PER_REQUEST).rev().collect();
        while let Some(users) = batches.pop() {
            let results = match sender.import(slug, users, false, context).await {
                Ok(results) => results,
                Err(NotSent::TooLarge) if users.len() > 1 => {
                    batches.extend(users.chunks(users.len() / 2).rev());
                    continue;
                }
                Err(NotSent::TooLarge) => {
                    return Err(CommandError::failed("a user is larger than a request may be")
                        .remedy("raise HTTP_MAX_BODY_BYTES"));
                }
                Err(NotSent::Failed(error)) => return Err(error),
            };
            for (user, result) in users.iter().zip(results) {
                match result.status {
                    LineStatus::Created => counts.created += 1,
                    LineStatus::Updated => counts.updated += 1,
                    LineStatus::Unchanged => counts.unchanged += 1,
                    LineStatus::Refused => counts.refused += 1,
                }
                for error in result.errors {
                    let reason = format!("{} {}", error.field, error.message);
                    converted.notes.add(
                        &cell(field!(ImportedUserSchema.username).of(user)),
                        &format!("Users were refused: {} [{}].", reason.trim(), error.code),
                        "Correct a new user in the export, and run the command again. Edit an \
                         existing one in the console.",
                    );
                }
            }
        }
        Ok(counts)
    }
}

fn parse_origin(text: &str) -> Result<Url, &'static str> {
    let is_origin = |url: &Url| {
        ["https", "http"].contains(&url.scheme())
            && url.domain().is_some()
            && url.as_str().strip_suffix('/') == Some(url.origin().ascii_serialization().as_str())
    };
    Url::parse(text)
        .ok()
        .filter(is_origin)
        .ok_or("write a URL with a DNS name and no path, such as https://sso.acme.example")
}

/// `My Shop` becomes `my-shop`.
fn slug_of(name: &str) -> Option<Slug> {
    let name = name.to_lowercase();
    let words: Vec<&str> =
        name.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    Slug::parse(&name).or_else(|_| Slug::parse(&words.join("-"))).ok()
}

/// The issuer's path goes into the configuration of a proxy.
fn is_plain_url(text: &str) -> bool {
    text.chars().all(|c| c.is_ascii_alphanumeric() || ":/._-".contains(c))
}

fn realm_path(name: &str) -> Result<String, CommandError> {
    if !is_plain_url(&name.replace(|c: char| c == ' ' || c.is_alphanumeric(), "")) {
        return Err(CommandError::usage(format!("the realm's name {name:?} cannot be part of an issuer"))
            .because("it may have only letters, digits, blanks and ._-")
            .remedy(
                "rename the realm in the files, or pass --fill-placeholders if the name is a placeholder",
            ));
    }
    if name.trim() != name {
        return Err(CommandError::usage(format!("the realm's name {name:?} begins or ends with a blank"))
            .because("the blank would be part of the issuer")
            .remedy("remove it from the field realm in the files"));
    }
    Ok(format!("/realms/{}", utf8_percent_encode(name, ENCODED)))
}

/// A second run must not undo a rotation, so a key that the tenant knows is left as it is.
async fn import_key(api: &ApiClient, slug: &Slug, key: &RealmKey) -> Result<(), CommandError> {
    let known = api.read(ListTenantKeys::call(slug)).await?.items;
    if known.iter().all(|known| known.kid.as_str() != key.kid) {
        let body =
            KeyImport { key: key.private_key.clone(), kid: Some(key.kid.clone()), grace_seconds: None };
        api.send(ImportTenantKey::call(slug).body(&body)).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_public_url_is_an_origin_with_a_name() {
        assert_eq!(parse_origin("https://SSO.example:8443/").unwrap().domain(), Some("sso.example"));
        for bad in ["sso.example", "https://sso.example/auth", "https://ann@sso.example", "https://192.0.2.1"]
        {
            assert!(parse_origin(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_realms_name_gives_a_slug_and_a_path() {
        assert_eq!(slug_of("My Shop").unwrap().as_str(), "my-shop");
        assert_eq!(realm_path("My Shop").ok().as_deref(), Some("/realms/My%20Shop"));
        for bad in ["${REALM}", "a;b", "a\nb", "a%20b", " shop", "shop "] {
            assert!(realm_path(bad).is_err(), "{bad:?}");
        }
    }
}
