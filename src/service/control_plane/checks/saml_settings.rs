//! Completes what documents say about SAML: it reads files of metadata, names us to providers, and makes keys.

use std::collections::BTreeMap;

use hellojohn_api::operations::tenants::TenantInput;
use hellojohn_connectors::saml::metadata::SamlPeer;
use hellojohn_control::documents::{
    ClientPatch, Patch, SamlApplication, SamlBinding, SamlKeyPatch, SamlProviderPatch, SamlSettingsPatch,
    SocialKind, Tenant,
};
use hellojohn_control::format::ACCESS_FORMAT;
use hellojohn_control::{Slug, Timestamp};
use hellojohn_crypto::secret::SecretString;
use hellojohn_crypto::x509::{CertifiedKey, PinnedCertificate};

use super::login_settings::changed;
use crate::saml::saml_url;
use crate::{Error, Result};

/// The name of a tenant's first key.
const FIRST_KEY: &str = "first";
/// Each is tried for an encrypted assertion.
const MAX_KEYS: usize = 3;

/// Completes the providers of the kind `saml`, and names the key that they need.
pub(crate) fn complete_tenant(
    input: &mut TenantInput,
    slug: &Slug,
    current: Option<&Tenant>,
    public_url: &str,
    format: u16,
) -> Result<()> {
    let Patch::Set(settings) = &mut input.settings else { return Ok(()) };
    let (stored, mut needs_key) = (current.and_then(|tenant| tenant.settings.saml.as_ref()), false);
    if let Patch::Set(providers) = &mut settings.social_providers {
        for (name, provider) in providers {
            let Patch::Set(provider) = provider else { continue };
            let is_new = current.is_none_or(|tenant| !tenant.settings.social_providers.contains_key(name));
            if provider.kind == Patch::Set(SocialKind::Saml) {
                needs_key = true;
                if is_new && provider.client_id.as_set().is_none() {
                    provider.client_id = Patch::Set(saml_url(public_url, slug, &format!("providers/{name}")));
                }
            }
            if let Patch::Set(saml) = &mut provider.saml {
                complete_provider(saml, &format!("settings.socialProviders.{name}.saml"), format)?;
            }
        }
    }
    if needs_key && stored.is_none() && settings.saml.is_keep() {
        settings.saml = Patch::Set(SamlSettingsPatch::default());
    }
    let Patch::Set(saml) = &mut settings.saml else { return Ok(()) };
    if stored.is_none() {
        if changed(&saml.keys).next().is_none() {
            saml.keys =
                Patch::Set(BTreeMap::from([(FIRST_KEY.to_owned(), Patch::Set(SamlKeyPatch::default()))]));
        }
        if let (None, Some((name, _))) = (saml.active_key.as_set(), changed(&saml.keys).next()) {
            saml.active_key = Patch::Set(name.clone());
        }
    }
    check_keys(saml, current)
}

fn check_keys(saml: &SamlSettingsPatch<SecretString>, current: Option<&Tenant>) -> Result<()> {
    let stored = current.and_then(|tenant| tenant.settings.saml.as_ref());
    let refused =
        |field: &str, why| Err(Error::invalid_field(format!("settings.saml.{field}"), "invalid_value", why));
    if saml.active_key == Patch::Clear {
        return refused("activeKey", "must name one of keys");
    }
    let mut count = stored.map_or(0, |stored| stored.keys.len());
    for (name, key) in changed(&saml.keys) {
        let old = stored.and_then(|stored| stored.keys.get(name));
        count += usize::from(old.is_none());
        let fits = match (&key.certificate, &key.private_key) {
            (Patch::Set(certificate), Patch::Set(private)) => {
                CertifiedKey::read(certificate, private).is_some()
            }
            (Patch::Set(certificate), Patch::Keep) => {
                old.is_some_and(|old| old.certificate.as_ref() == Some(certificate))
            }
            (Patch::Keep, Patch::Keep) => true,
            _ => false,
        };
        if !fits {
            return refused(
                &format!("keys.{name}"),
                "needs a certificate together with its RSA key in PEM, or neither",
            );
        }
    }
    if count > MAX_KEYS { refused("keys", "may be three at most; remove one first") } else { Ok(()) }
}

/// Makes the keys that a checked patch names and the tenant lacks.
pub(crate) async fn generate_keys(
    input: &mut TenantInput,
    slug: &Slug,
    current: Option<&Tenant>,
    now: Timestamp,
) -> Result<()> {
    let Patch::Set(settings) = &mut input.settings else { return Ok(()) };
    let Patch::Set(SamlSettingsPatch { keys: Patch::Set(keys), .. }) = &mut settings.saml else {
        return Ok(());
    };
    for (name, key) in keys {
        let is_stored = current
            .and_then(|tenant| tenant.settings.saml.as_ref())
            .is_some_and(|saml| saml.keys.contains_key(name));
        if let (Patch::Set(key @ SamlKeyPatch { certificate: Patch::Keep, .. }), false) = (key, is_stored) {
            let subject = slug.to_string();
            let made = tokio::task::spawn_blocking(move || CertifiedKey::generate(&subject, now)).await;
            let (certificate, private) = made.map_err(Error::internal)?.map_err(Error::internal)?;
            (key.certificate, key.private_key) = (Patch::Set(certificate), Patch::Set(private));
        }
    }
    Ok(())
}

fn complete_provider(saml: &mut SamlProviderPatch, field: &str, format: u16) -> Result<()> {
    if let Some(peer) = take_metadata(&mut saml.metadata, field, true)? {
        (saml.entity_id, saml.sso_url) =
            (Patch::Set(peer.entity_id), replaced(peer.login_urls.into_iter().next()));
        (saml.slo_url, saml.certificate) = (replaced(peer.slo_url), replaced(peer.certificate));
        // During an upgrade, only a provider that cannot work without these fields is refused for them.
        if format >= ACCESS_FORMAT || peer.sso_binding == SamlBinding::Post {
            saml.sso_binding = Patch::Set(peer.sso_binding);
            saml.slo_response_url = replaced(peer.slo_response_url);
        }
    }
    clean_certificate(&mut saml.certificate, field)
}

/// The bytes of all metadata in a tenant's patch.
pub(crate) fn metadata_bytes(input: &TenantInput) -> usize {
    let providers =
        input.settings.as_set().into_iter().flat_map(|settings| changed(&settings.social_providers));
    providers.filter_map(|(_, provider)| Some(provider.saml.as_set()?.metadata.as_set()?.len())).sum()
}

/// Completes a client that is a SAML application.
pub(crate) fn complete_application(
    patch: &mut ClientPatch,
    stored: Option<&SamlApplication>,
    format: u16,
) -> Result<()> {
    let Patch::Set(saml) = &mut patch.saml else { return Ok(()) };
    if let Some(peer) = take_metadata(&mut saml.metadata, "saml", false)? {
        (saml.entity_id, saml.acs_urls) = (Patch::Set(peer.entity_id), Patch::Set(peer.login_urls));
        // node-saml's metadata offers logout by POST only, although it takes redirects. So one given beside it counts.
        saml.slo_url = replaced(peer.slo_url.or_else(|| saml.slo_url.as_set().cloned()));
        saml.certificate = replaced(peer.certificate);
        // An application that exists knows its users by their present NameID.
        if stored.is_none() && saml.name_id.is_keep() {
            saml.name_id = peer.name_id.map_or(Patch::Keep, Patch::Set);
        }
        if format >= ACCESS_FORMAT {
            let former = stored.into_iter().flat_map(|stored| stored.acs_indexes.keys());
            let mut indexes: BTreeMap<_, _> = former.map(|index| (index.clone(), Patch::Clear)).collect();
            indexes.extend(peer.acs_indexes.into_iter().map(|(index, url)| (index, Patch::Set(url))));
            saml.acs_indexes = Patch::Set(indexes);
            saml.slo_response_url = replaced(peer.slo_response_url);
        }
    }
    clean_certificate(&mut saml.certificate, "saml")
}

fn take_metadata(metadata: &mut Patch<String>, field: &str, is_provider: bool) -> Result<Option<SamlPeer>> {
    let Patch::Set(text) = std::mem::replace(metadata, Patch::Keep) else { return Ok(None) };
    let peer = SamlPeer::read(&text, is_provider);
    peer.map(Some)
        .map_err(|why| Error::invalid_field(format!("{field}.metadata"), "invalid_value", why.to_string()))
}

fn clean_certificate(certificate: &mut Patch<String>, field: &str) -> Result<()> {
    let Patch::Set(text) = certificate else { return Ok(()) };
    let why = if text.contains("PRIVATE KEY") {
        "holds a private key; give only the certificate"
    } else if text.contains("EntityDescriptor") {
        "holds metadata; give it as metadata"
    } else if text.contains("BEGIN PKCS7") {
        "is a PKCS #7 file; convert it with openssl pkcs7 -print_certs"
    } else if text.contains("BEGIN CERTIFICATE-") {
        "is cut off or damaged; copy all lines from BEGIN to END"
    } else {
        "must be X.509 certificates in PEM or Base64, not a fingerprint or a binary file"
    };
    *text = PinnedCertificate::read_all(&text.replace('\u{a0}', " "))
        .ok_or_else(|| Error::invalid_field(format!("{field}.certificate"), "invalid_value", why))?
        .iter()
        .map(PinnedCertificate::pem)
        .collect();
    Ok(())
}

fn replaced(value: Option<String>) -> Patch<String> {
    value.map_or(Patch::Clear, Patch::Set)
}
