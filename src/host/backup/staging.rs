//! Takes out of a staging copy what it cannot open with its own master keys, and what leads to production.

use std::mem::take;
use std::sync::Arc;

use hellojohn_cli::error::CommandError;
use hellojohn_cluster::Sealing;
use hellojohn_config::Config;
use hellojohn_control::documents::{KeyState, MemberValue as _, NewKey, SecretField, SigningKey, Tenant};
use hellojohn_control::{Image, Sealed, Slug};
use hellojohn_store::maintenance::DumpSchema;

use super::failed;
use crate::error::OrFail as _;

/// What the copy lacks, each with its number.
#[derive(Debug, Default)]
pub(super) struct DroppedItems(Vec<(&'static str, usize)>);

impl DroppedItems {
    /// The leader creates the global signing keys. It adds none to an empty set of a tenant, so those are made here.
    pub(super) fn drop_from_control_plane(
        &mut self,
        image: &mut Image,
        sealing: &Sealing,
        config: &Config,
    ) -> Result<(), CommandError> {
        const SIGNING_KEYS: &str = "signing keys, which the copy creates anew";
        self.add(SIGNING_KEYS, take(&mut image.global_keys).len());
        // The responses that are kept for repeated requests have sealed secrets.
        (image.reseal, image.idempotency) = (None, Vec::new());
        if let Some(formation) = image.formation.as_mut().map(Arc::make_mut) {
            formation.issuer = None;
        }
        for entry in &mut image.tenants {
            self.add(SIGNING_KEYS, entry.keys.len());
            let active = entry.keys.iter().filter(|key| key.state == KeyState::Active);
            entry.keys =
                active.map(|key| replace_key(key, &entry.tenant.slug, sealing)).collect::<Result<_, _>>()?;
            entry.keys.sort_by(|one, other| one.kid.cmp(&other.kid));
            let tenant = Arc::make_mut(&mut entry.tenant);
            self.drop_from_tenant(tenant, sealing)?;
            // Browsers make passkeys only for the domain of the page.
            if let Some(passkeys) = &mut tenant.settings.passkeys {
                passkeys.rp_id = config.server.public_url.url().domain().map(str::to_owned);
                // They need the tenant's own domain, without which its document could not be changed again.
                self.add("origins of passkeys", take(&mut passkeys.origins).len());
            }
            for client in entry.clients.iter_mut().map(Arc::make_mut) {
                self.add_one("back-channel logout URIs", client.backchannel_logout_uri.take());
                self.add("client secrets, which you must rotate", client.secrets.len());
                for secret in &mut client.secrets {
                    secret.hash = sealing.new_client_secret().1.hash;
                }
            }
        }
        Ok(())
    }

    fn drop_from_tenant(&mut self, tenant: &mut Tenant, sealing: &Sealing) -> Result<(), CommandError> {
        let settings = &mut tenant.settings;
        self.add("webhooks and log collectors", take(&mut settings.webhooks).len());
        self.add("targets of outbound SCIM", take(&mut settings.provisioning).len());
        let hooks = settings.hooks.take().unwrap_or_default();
        self.add_one("registration hooks", hooks.registration);
        self.add_one("password hooks", hooks.password);
        self.add_one("hooks for claims", hooks.claims);
        self.add_one("mail servers of tenants", settings.smtp.take());
        self.add_one("SMS gateways", settings.sms.take());
        self.add("SAML keys", settings.saml.take().map_or(0, |saml| saml.keys.len()));
        self.add_one("custom domains", settings.public_url.take());
        self.add_one("custom issuers", settings.issuer_override.take());
        // The other settings stay, because users and roles refer to them.
        let mut unknown = Vec::new();
        for (field, _) in settings.secrets_with_fields() {
            if !matches!(field, SecretField::UserStoreDsn) {
                self.add("secrets of identity providers, directories, inbound SCIM and setup links, which you must set anew", 1);
            }
            unknown.push(sealing.unknown_setting(&tenant.slug, field).map_err(failed)?);
        }
        let replacements: Vec<(Sealed, Sealed)> = settings.secrets().cloned().zip(unknown).collect();
        settings.change_secrets(&mut |secret: &mut Sealed| {
            if let Some((_, value)) = replacements.iter().find(|(saved, _)| saved == secret) {
                secret.clone_from(value);
            }
        });
        Ok(())
    }

    pub(super) async fn drop_from_database(&mut self, schema: &DumpSchema) -> Result<(), CommandError> {
        let dropped = schema.connect().await.or_fail()?.make_staging_copy().await.or_fail()?;
        self.add("second factors and passkeys", dropped.factors);
        self.add("passwords of the users who had one of those", dropped.passwords);
        self.add(
            "logins of such users through a directory or an identity provider; they are disabled",
            dropped.disabled_users,
        );
        self.add("messages that were waiting", dropped.messages);
        Ok(())
    }

    /// The kinds of which something was dropped.
    pub(super) fn counts(&self) -> impl Iterator<Item = (&'static str, usize)> {
        self.0.iter().copied().filter(|(_, count)| *count > 0)
    }

    fn add_one<T>(&mut self, what: &'static str, dropped: Option<T>) {
        self.add(what, dropped.into_iter().count());
    }

    fn add(&mut self, what: &'static str, count: usize) {
        match self.0.iter_mut().find(|(known, _)| *known == what) {
            Some((_, sum)) => *sum += count,
            None => self.0.push((what, count)),
        }
    }
}

fn replace_key(
    former: &SigningKey,
    tenant: &Slug,
    sealing: &Sealing,
) -> Result<Arc<SigningKey>, CommandError> {
    let new = sealing.new_private_key(former.alg).and_then(|key| sealing.seal_key(Some(tenant), key));
    let NewKey { kid, alg, public_jwk, private_key } = new.map_err(failed)?;
    Ok(Arc::new(SigningKey { kid, alg, public_jwk, private_key, ..former.clone() }))
}
