//! Keeps a tenant's restore from reviving keys and secrets that were replaced after the backup, perhaps after a leak.
//!
//! The present value stays where there is one. Otherwise the list of changes tells whether the saved one was replaced.

use std::sync::Arc;

use hellojohn_cluster::Sealing;
use hellojohn_control::audit::{AuditRecord, ChangedMember};
use hellojohn_control::documents::{
    Client, HookKind, MemberValue as _, SecretField, Tenant, TenantSmtp, TenantStatus,
};
use hellojohn_control::image::TenantImage;
use hellojohn_control::{Sealed, TenantEntry};
use serde_json::{Value, json};

use crate::error::refusals::from_seal_failure;
use crate::{Error, Result};

pub(super) struct LaterChanges<'a> {
    /// The tenant, unless it was deleted.
    pub(crate) present: Option<&'a TenantEntry>,
    pub(crate) records: &'a [AuditRecord],
    pub(crate) sealing: &'a Sealing,
}

impl LaterChanges<'_> {
    /// Returns what the operator must set anew.
    pub(super) fn keep_replaced(&self, image: &mut TenantImage) -> Result<Vec<String>> {
        let mut notes = self.keep_owner_links(Arc::make_mut(&mut image.tenant));
        notes.extend(self.keep_receivers_removed(Arc::make_mut(&mut image.tenant)));
        notes.extend(self.keep_receivers_moved(Arc::make_mut(&mut image.tenant)));
        notes.extend(self.keep_api_clients_removed(Arc::make_mut(&mut image.tenant)));
        notes.extend(self.keep_settings(Arc::make_mut(&mut image.tenant))?);
        for client in &mut image.clients {
            notes.extend(self.keep_credentials(Arc::make_mut(client)));
            notes.extend(self.keep_disabled(Arc::make_mut(client)));
            notes.extend(self.keep_rights_removed(Arc::make_mut(client)));
        }
        if self.is_suspended() {
            Arc::make_mut(&mut image.tenant).status = TenantStatus::Suspended;
            notes.push(
                "the tenant is suspended, as it was after the backup; set its status to active".to_owned(),
            );
        }
        let has_rotated =
            self.records.iter().any(|record| matches!(&*record.action, "keys.rotate" | "keys.activate"));
        if self.present.is_none() && has_rotated {
            // The job `keys` makes the missing ones.
            image.keys.clear();
            notes.push(
                "the signing keys were rotated after the backup, so the tenant gets new ones".to_owned(),
            );
        }
        Ok(notes)
    }

    fn is_suspended(&self) -> bool {
        if let Some(entry) = self.present {
            return entry.tenant.status == TenantStatus::Suspended;
        }
        let suspends = |member: &ChangedMember| member.path == ["status"] && member.after == "suspended";
        self.records.iter().any(|record| touches(record, "tenant.put", suspends))
    }

    /// Disabling or deleting a client may have been the response to a leak.
    fn keep_disabled(&self, client: &mut Client) -> Option<String> {
        let name = client.client_id.as_str();
        let disables = |member: &ChangedMember| member.path == ["enabled"] && member.after == false;
        let is_off = match self.present.and_then(|entry| entry.clients.get(&client.client_id)) {
            Some(present) => !present.enabled,
            None => {
                let mut own = self.records.iter().filter(|record| record.target.as_deref() == Some(name));
                own.any(|record| record.action == "client.delete" || touches(record, "client.put", disables))
            }
        };
        (is_off && std::mem::take(&mut client.enabled))
            .then(|| format!("the client {name} was disabled or deleted after the backup, and is disabled"))
    }

    /// The client's secret still works, so its former rights would be usable at once.
    fn keep_rights_removed(&self, client: &mut Client) -> Vec<String> {
        let name = client.client_id.clone();
        let present = self.present.and_then(|entry| entry.clients.get(&name));
        let is_changed = |field: &str, differs: &dyn Fn(&Client) -> bool| {
            if let Some(present) = present {
                return differs(present);
            }
            let is_field = |member: &ChangedMember| member.path.first().is_some_and(|first| first == field);
            let mut own =
                self.records.iter().filter(|record| record.target.as_deref() == Some(name.as_str()));
            own.any(|record| touches(record, "client.put", is_field))
        };
        let mut removed = Vec::new();
        if is_changed("admin_role", &|now| now.admin_role != client.admin_role) {
            removed.extend(client.admin_role.take().map(|_| "admin_role"));
        }
        if is_changed("service_roles", &|now| now.service_roles != client.service_roles) {
            removed
                .extend((!std::mem::take(&mut client.service_roles).is_empty()).then_some("service_roles"));
        }
        if is_changed("service_claims", &|now| now.service_claims != client.service_claims) {
            removed
                .extend((!std::mem::take(&mut client.service_claims).is_empty()).then_some("service_claims"));
        }
        if is_changed("exceptions", &|now| now.exceptions != client.exceptions) {
            removed.extend(client.exceptions.take().map(|_| "exceptions"));
        }
        let note = |field| {
            format!("the {field} of the client {name} was changed after the backup, so it has none now")
        };
        removed.into_iter().map(note).collect()
    }

    fn keep_credentials(&self, client: &mut Client) -> Option<String> {
        let name = client.client_id.as_str();
        if let Some(present) = self.present.and_then(|entry| entry.clients.get(&client.client_id)) {
            if present.token_endpoint_auth_method == client.token_endpoint_auth_method
                && present.workload == client.workload
            {
                (client.secrets, client.jwks) = (present.secrets.clone(), present.jwks.clone());
                client.version = client.version.max(present.version);
                return None;
            }
            let note =
                format!("the client {name} authenticates in another way now, and keeps its present settings");
            *client = Client { id: client.id, ..Client::clone(present) };
            return Some(note);
        }
        let is_credential = |member: &ChangedMember| {
            member.secret || member.path.first().is_some_and(|name| name == "jwks" || name == "workload")
        };
        let mut own = self.records.iter().filter(|record| record.target.as_deref() == Some(name));
        if !own.any(|record| {
            record.action == "client.secret.rotate" || touches(record, "client.put", is_credential)
        }) {
            return None;
        }
        for secret in &mut client.secrets {
            secret.hash = self.sealing.new_client_secret().1.hash;
        }
        if client.secrets.is_empty() {
            client.enabled = false;
            return Some(format!(
                "the client {name} got other credentials after the backup; set them, and enable it"
            ));
        }
        Some(format!("the secret of the client {name} was replaced after the backup; rotate it"))
    }

    /// Owners open the setup link of their organization without its token, so a random token would not close it.
    fn keep_owner_links(&self, tenant: &mut Tenant) -> Vec<String> {
        let (saved, mut notes) = (tenant.settings.setup_links.clone(), Vec::new());
        for (name, link) in saved.iter().filter(|(_, link)| link.organization.is_some()) {
            let path = ["settings", "setupLinks", name.as_str()];
            if let Some(now) = self.present.and_then(|entry| entry.tenant.settings.setup_links.get(name)) {
                tenant.settings.setup_links.insert(name.clone(), now.clone());
            } else if self.present.is_some() || self.has_changed(&path) {
                let mut expired = link.clone();
                expired.expires_at = Some(tenant.updated_at.to_string());
                tenant.settings.setup_links.insert(name.clone(), expired);
                notes.push(format!(
                    "the setup link {name} was changed or removed after the backup, and has expired"
                ));
            }
        }
        notes
    }

    /// A random secret would not keep the users' data from the former receiver.
    fn keep_receivers_removed(&self, tenant: &mut Tenant) -> Vec<String> {
        let (present, mut notes) = (self.present.map(|entry| &entry.tenant.settings), Vec::new());
        let mut stays = |kind: &str, setting: &str, name: &str, is_present: Option<bool>| {
            let is_kept = is_present.unwrap_or_else(|| !self.has_changed(&["settings", setting, name]));
            if !is_kept {
                notes.push(format!(
                    "the {kind} {name} was changed or removed after the backup, and is left out"
                ));
            }
            is_kept
        };
        tenant.settings.webhooks.retain(|name, _| {
            stays("webhook", "webhooks", name, present.map(|now| now.webhooks.contains_key(name)))
        });
        tenant.settings.provisioning.retain(|name, _| {
            let is_present = present.map(|now| now.provisioning.contains_key(name));
            stays("outbound SCIM of the client", "provisioning", name, is_present)
        });
        if let Some(hooks) = &mut tenant.settings.hooks {
            let mut is_removed = |kind: HookKind| {
                !stays("hook", "hooks", kind.as_str(), present.map(|now| now.hook(kind).is_some()))
            };
            hooks.registration.take_if(|_| is_removed(HookKind::Registration));
            hooks.password.take_if(|_| is_removed(HookKind::Password));
            hooks.claims.take_if(|_| is_removed(HookKind::Claims));
        }
        notes
    }

    /// A receiver can move and keep its secret, or have none. The users' data must not go to the former one.
    fn keep_receivers_moved(&self, tenant: &mut Tenant) -> Vec<String> {
        let Some(entry) = self.present else { return Vec::new() };
        let (saved, present, mut moved) = (&mut tenant.settings, &entry.tenant.settings, Vec::new());
        for (name, webhook) in &mut saved.webhooks {
            if let Some(now) = present.webhooks.get(name).filter(|now| now.url != webhook.url) {
                webhook.clone_from(now);
                moved.push(format!("webhooks.{name}"));
            }
        }
        for (name, target) in &mut saved.provisioning {
            if let Some(now) = present
                .provisioning
                .get(name)
                .filter(|now| (&now.url, &now.token_url) != (&target.url, &target.token_url))
            {
                target.clone_from(now);
                moved.push(format!("provisioning.{name}"));
            }
        }
        if let (Some(smtp), Some(now)) = (&mut saved.smtp, &present.smtp)
            && receivers_of_mail(smtp) != receivers_of_mail(now)
        {
            smtp.clone_from(now);
            moved.push("smtp".to_owned());
        }
        if let (Some(sms), Some(now)) = (&mut saved.sms, &present.sms)
            && (sms.kind, &sms.url) != (now.kind, &now.url)
        {
            sms.clone_from(now);
            moved.push("sms".to_owned());
        }
        if let (Some(hooks), Some(now)) = (&mut saved.hooks, &present.hooks) {
            if let (Some(hook), Some(now)) = (&mut hooks.registration, &now.registration)
                && hook.url != now.url
            {
                hook.clone_from(now);
                moved.push("hooks.registration".to_owned());
            }
            if let (Some(hook), Some(now)) = (&mut hooks.password, &now.password)
                && hook.url != now.url
            {
                hook.clone_from(now);
                moved.push("hooks.password".to_owned());
            }
            if let (Some(hook), Some(now)) = (&mut hooks.claims, &now.claims)
                && hook.url != now.url
            {
                hook.clone_from(now);
                moved.push("hooks.claims".to_owned());
            }
        }
        let note = |setting: String| {
            format!("settings.{setting} got another receiver after the backup, and stays as it is now")
        };
        moved.into_iter().map(note).collect()
    }

    /// The secret of such a client still works, so it could introspect and exchange the API's tokens at once.
    fn keep_api_clients_removed(&self, tenant: &mut Tenant) -> Vec<String> {
        let mut notes = Vec::new();
        for (name, api) in &mut tenant.settings.apis {
            let saved = api.clients.len();
            if let Some(now) = self.present.and_then(|entry| entry.tenant.settings.apis.get(name)) {
                api.clients.retain(|client| now.clients.contains(client));
            } else if self.has_changed(&["settings", "apis", name.as_str(), "clients"]) {
                api.clients.clear();
            }
            if api.clients.len() < saved {
                notes
                    .push(format!("the clients of the API {name} were changed after the backup; check them"));
            }
        }
        notes
    }

    /// Whether a later change of the tenant concerns this path.
    fn has_changed(&self, path: &[&str]) -> bool {
        let is_within =
            |member: &ChangedMember| member.path.iter().zip(path).all(|(one, other)| one == other);
        self.records.iter().any(|record| touches(record, "tenant.put", is_within))
    }

    fn keep_settings(&self, tenant: &mut Tenant) -> Result<Vec<String>> {
        let (mut document, mut notes, mut unknown) = (json!(tenant), Vec::new(), Vec::new());
        let present = self.present.map_or(Value::Null, |entry| json!(entry.tenant));
        let present_secrets: Vec<&Sealed> =
            self.present.iter().flat_map(|entry| entry.tenant.settings.secrets()).collect();
        for (field, secret) in tenant.settings.secrets_with_fields() {
            let Some(path) = holder_of(field).filter(|_| !present_secrets.contains(&secret)) else {
                continue;
            };
            let now = path.iter().fold(&present, |value, name| &value[name]);
            let is_within = |member: &ChangedMember| {
                member.secret && member.path.iter().zip(&path).all(|(one, other)| one == other)
            };
            if !now.is_null() {
                // With its address, so that the new secret does not go to the former one.
                *path.iter().fold(&mut document, |value, name| &mut value[name]) = now.clone();
            } else if self.present.is_some()
                || self.records.iter().any(|record| touches(record, "tenant.put", is_within))
            {
                let value = self.sealing.unknown_setting(&tenant.slug, field).map_err(from_seal_failure)?;
                unknown.push((secret.clone(), value));
                notes.push(format!(
                    "the secret in {} was replaced or removed after the backup; set a new one",
                    path.join(".")
                ));
            }
        }
        *tenant = serde_json::from_value(document).map_err(Error::internal)?;
        tenant.settings.change_secrets(&mut |secret: &mut Sealed| {
            if let Some((_, value)) = unknown.iter().find(|(saved, _)| saved == secret) {
                secret.clone_from(value);
            }
        });
        notes.dedup();
        if let Some(entry) = self.present {
            tenant.settings.workload_issuers.extend(entry.tenant.settings.workload_issuers.clone());
            // A shorter retention of the backup would delete audit rows.
            tenant.settings.audit.clone_from(&entry.tenant.settings.audit);
        }
        for setting in ["workloadIssuers", "socialProviders", "directories"] {
            let is_within = |member: &ChangedMember| {
                !member.secret && member.path.get(1).is_some_and(|name| name == setting)
            };
            if self.records.iter().any(|record| touches(record, "tenant.put", is_within)) {
                notes.push(format!(
                    "settings.{setting} was changed after the backup; check whom the tenant trusts"
                ));
            }
        }
        Ok(notes)
    }
}

/// The token endpoint gets the client secret, which can stay the same when its URL changes.
fn receivers_of_mail(smtp: &TenantSmtp) -> (&str, u16, Option<&str>) {
    (&smtp.host, smtp.port, smtp.oauth.as_ref().map(|oauth| oauth.token_url.as_str()))
}

/// A record that was too large for its difference may have touched anything.
fn touches(record: &AuditRecord, action: &str, is_wanted: impl Fn(&ChangedMember) -> bool) -> bool {
    record.action == action
        && record.difference.as_ref().is_none_or(|difference| difference.members.iter().any(is_wanted))
}

/// The path of the setting that has this secret together with its address. The restore itself chooses the DSN.
fn holder_of(field: SecretField<'_>) -> Option<Vec<&str>> {
    Some(match field {
        SecretField::UserStoreDsn => return None,
        SecretField::SmtpPassword | SecretField::SmtpClientSecret | SecretField::SmtpRefreshToken => {
            vec!["settings", "smtp"]
        }
        SecretField::SmsSecret => vec!["settings", "sms"],
        SecretField::TurnstileSecret => vec!["settings", "botProtection"],
        SecretField::SamlKey(_) => vec!["settings", "saml"],
        SecretField::SocialClientSecret(name) => vec!["settings", "socialProviders", name],
        SecretField::DirectoryPassword(name) => vec!["settings", "directories", name],
        SecretField::ScimToken(name) => vec!["settings", "scimSources", name],
        SecretField::WebhookSecret(name)
        | SecretField::WebhookAuthorization(name)
        | SecretField::WebhookHeaders(name) => {
            vec!["settings", "webhooks", name]
        }
        SecretField::HookSecret(kind) => vec!["settings", "hooks", kind.as_str()],
        SecretField::SetupToken(name) => vec!["settings", "setupLinks", name],
        SecretField::ProvisioningToken(client_id) | SecretField::ProvisioningClientSecret(client_id) => {
            vec!["settings", "provisioning", client_id]
        }
    })
}
