//! Rules for outbound SCIM that the state machine cannot check, because it sees no secret.

use hellojohn_control::documents::{Patch, ProvisioningTargetPatch, SettingsPatch, TenantSettings};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::values::pasted::trim;

use super::login_settings::changed;
use crate::{Error, Result};

/// Applications show the URL with its endpoint, and the token with its scheme.
pub(super) fn clean_provisioning(target: &mut ProvisioningTargetPatch<SecretString>) {
    if let Patch::Set(url) = &mut target.url {
        *url = trim(url).trim_end_matches('/').trim_end_matches("/Users").to_owned();
    }
    if let Patch::Set(token) = &mut target.token {
        *token = SecretString::from(trim(trim(token.expose()).trim_start_matches("Bearer ")));
    }
}

/// # Errors
/// `validation_failed` for a token that no header can carry.
pub(super) fn check_provisioning(settings: &SettingsPatch<SecretString>) -> Result<()> {
    let is_token = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic());
    for (client_id, target) in changed(&settings.provisioning) {
        if target.token.as_set().is_some_and(|token| !is_token(token.expose())) {
            return Err(Error::invalid_field(
                format!("settings.provisioning.{client_id}.token"),
                "invalid_value",
                "must be one word of ASCII; paste only the token that the application has issued",
            ));
        }
    }
    Ok(())
}

/// The field of a stored token whose server has a new URL.
pub(super) fn moved_provisioning_token(old: &TenantSettings, new: &TenantSettings) -> Option<String> {
    new.provisioning.iter().find_map(|(client_id, new)| {
        let old = old.provisioning.get(client_id)?;
        (old.url != new.url && old.token == new.token)
            .then(|| format!("settings.provisioning.{client_id}.token"))
    })
}
