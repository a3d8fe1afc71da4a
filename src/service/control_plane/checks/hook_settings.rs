//! Rules for hooks that the state machine cannot check, because it sees no secret.

use hellojohn_control::documents::{HookKind, SettingsPatch, TenantSettings};
use hellojohn_crypto::secret::SecretString;
use hellojohn_crypto::webhook_signature::WebhookSigner;

use super::webhook_settings::SECRET_FORM;
use crate::{Error, Result};

/// # Errors
/// `validation_failed`, with the field.
pub(super) fn check_hook_secrets(settings: &SettingsPatch<SecretString>) -> Result<()> {
    let Some(hooks) = settings.hooks.as_set() else { return Ok(()) };
    let secrets = [
        (HookKind::Registration, hooks.registration.as_set().and_then(|hook| hook.secret.as_set())),
        (HookKind::Password, hooks.password.as_set().and_then(|hook| hook.secret.as_set())),
        (HookKind::Claims, hooks.claims.as_set().and_then(|hook| hook.secret.as_set())),
    ];
    for (kind, secret) in secrets {
        if secret.is_some_and(|secret| WebhookSigner::new(secret).is_none()) {
            return Err(Error::invalid_field(secret_field(kind), "invalid_value", SECRET_FORM));
        }
    }
    Ok(())
}

/// The field of a stored secret whose hook has a new URL.
pub(super) fn moved_hook_secret(old: &TenantSettings, new: &TenantSettings) -> Option<String> {
    HookKind::ALL.into_iter().find_map(|kind| {
        let ((old_url, old_secret), (new_url, new_secret)) = old.hook(kind).zip(new.hook(kind))?;
        (old_url != new_url && old_secret == new_secret).then(|| secret_field(kind))
    })
}

fn secret_field(kind: HookKind) -> String {
    format!("settings.hooks.{}.secret", kind.as_str())
}
