//! Hooks: URLs whose response decides a registration, checks the password of an imported user, or supplies values for claims.

use serde::{Deserialize, Serialize};

use super::declaration::declare::object;
use super::declaration::value::{TextRule, choices};
use super::webhooks::EXAMPLE_SECRET;
use super::{SecretField, TenantSettings};
use crate::Sealed;
use crate::format::CLAIMS_HOOK_FORMAT;
use crate::validate::DocumentErrors;

/// One of a tenant's hooks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HookKind {
    /// `settings.hooks.registration`.
    Registration,
    /// `settings.hooks.password`.
    Password,
    /// `settings.hooks.claims`.
    Claims,
}

impl HookKind {
    /// Every kind.
    pub const ALL: [Self; 3] = [Self::Registration, Self::Password, Self::Claims];

    /// The name of its field. The encryption of its secret depends on it.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Registration => "registration",
            Self::Password => "password",
            Self::Claims => "claims",
        }
    }
}

/// What happens to a registration when its hook fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HookFailureRule {
    /// No account is created.
    Refuse,
    /// The account is created.
    Allow,
}

/// What happens to a request for tokens when the hook for claims fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClaimsFailureRule {
    /// The client gets no tokens.
    Refuse,
    /// The tokens lack the hook's claims.
    Omit,
}

choices! {
    HookFailureRule { Refuse, Allow }
    ClaimsFailureRule { Refuse, Omit }
}

object! {
    /// A URL that allows or refuses each new account of a registration, an identity provider or an invitation.
    pub struct RegistrationHook in "camelCase", patch RegistrationHookPatch<S> {
        /// The https URL to which each request is posted. It must respond within two seconds.
        RecentLogin url: String [TextRule::WebUrl("https://app.acme.example/registration")] = String::new();
        /// The key of the signatures: `whsec_` and 24 to 64 random bytes in Base64. It is required.
        RecentLogin secret: Option<Sealed>
            [(|_| SecretField::HookSecret(HookKind::Registration), EXAMPLE_SECRET)] = None, shown "secretSet";
        /// What happens when the hook gives no valid response in time. Default: `refuse`.
        RecentLogin on_failure / "onFailure": HookFailureRule = HookFailureRule::Refuse;
    }
}

object! {
    /// A URL that checks the passwords of users who were imported with `password_hook`.
    pub struct PasswordHook in "camelCase", patch PasswordHookPatch<S> {
        /// The https URL to which passwords are posted. It must respond within two seconds.
        SysAdmin url: String [TextRule::WebUrl("https://old.acme.example/password")] = String::new();
        /// The key of the signatures: `whsec_` and 24 to 64 random bytes in Base64. It is required.
        SysAdmin secret: Option<Sealed>
            [(|_| SecretField::HookSecret(HookKind::Password), EXAMPLE_SECRET)] = None, shown "secretSet";
    }
}

object! {
    /// A URL that supplies values for claims with the source `hook.NAME`.
    pub struct ClaimsHook in "camelCase", patch ClaimsHookPatch<S> {
        /// The https URL to which each request is posted. It must respond within two seconds.
        RecentLogin url: String [TextRule::WebUrl("https://app.acme.example/claims")] = String::new();
        /// The key of the signatures: `whsec_` and 24 to 64 random bytes in Base64. It is required.
        RecentLogin secret: Option<Sealed>
            [(|_| SecretField::HookSecret(HookKind::Claims), EXAMPLE_SECRET)] = None, shown "secretSet";
        /// What happens when the hook gives no valid response in time. With `omit`, the tokens lack its claims. Default: `refuse`.
        RecentLogin on_failure / "onFailure": ClaimsFailureRule = ClaimsFailureRule::Refuse;
    }
}

object! {
    /// The URLs that take part in registrations and logins.
    pub struct TenantHooks in "camelCase", patch TenantHooksPatch<S> {
        /// Allows or refuses new accounts. Default: none.
        RecentLogin registration: Option<RegistrationHook> = None;
        /// Checks the passwords of imported users. It receives passwords, so only `sys:admin` can change it. Default: none.
        SysAdmin password: Option<PasswordHook> = None;
        /// Supplies values for claims. Default: none.
        RecentLogin claims: Option<ClaimsHook> = None, since CLAIMS_HOOK_FORMAT;
    }
}

impl TenantSettings {
    /// The URL and the secret of a hook, if it is set.
    pub fn hook(&self, kind: HookKind) -> Option<(&str, Option<&Sealed>)> {
        let hooks = self.hooks.as_ref()?;
        match kind {
            HookKind::Registration => {
                hooks.registration.as_ref().map(|hook| (hook.url.as_str(), hook.secret.as_ref()))
            }
            HookKind::Password => {
                hooks.password.as_ref().map(|hook| (hook.url.as_str(), hook.secret.as_ref()))
            }
            HookKind::Claims => hooks.claims.as_ref().map(|hook| (hook.url.as_str(), hook.secret.as_ref())),
        }
    }

    pub(super) fn check_hooks(&self, errors: &mut DocumentErrors) {
        for kind in HookKind::ALL {
            if self.hook(kind).is_some_and(|(_, secret)| secret.is_none()) {
                errors.add(
                    format!("settings.hooks.{}.secret", kind.as_str()),
                    "required",
                    "requests are signed; set a secret that begins with whsec_",
                );
            }
        }
    }
}
