//! The identity providers that have a tile. The texts `providers_{name}_1` and `_3` are their first and last step.

use hellojohn_control::documents::{SocialKind, SocialProvider};
use serde::Serialize;

#[derive(Serialize)]
pub(super) struct ProviderPreset {
    pub(crate) name: &'static str,
    pub(crate) title: &'static str,
    pub(crate) kind: SocialKind,
    /// A part of its issuer URLs; empty if the kind alone tells it.
    pub(crate) issuer: &'static str,
}

pub(super) static PRESETS: [ProviderPreset; 7] = [
    ProviderPreset { name: "google", title: "Google", kind: SocialKind::Google, issuer: "" },
    ProviderPreset { name: "github", title: "GitHub", kind: SocialKind::Github, issuer: "" },
    ProviderPreset { name: "apple", title: "Apple", kind: SocialKind::Apple, issuer: "" },
    ProviderPreset {
        name: "entra",
        title: "Microsoft Entra ID",
        kind: SocialKind::Oidc,
        issuer: ".microsoftonline.com",
    },
    ProviderPreset { name: "okta", title: "Okta", kind: SocialKind::Oidc, issuer: ".okta.com" },
    ProviderPreset { name: "oidc", title: "OpenID Connect", kind: SocialKind::Oidc, issuer: "" },
    ProviderPreset { name: "oauth2", title: "OAuth 2", kind: SocialKind::Oauth2, issuer: "" },
];

/// Its tile stands with the connections that have no button.
static SAML: ProviderPreset =
    ProviderPreset { name: "saml", title: "SAML", kind: SocialKind::Saml, issuer: "" };

impl ProviderPreset {
    pub(crate) fn named(name: &str) -> Option<&'static Self> {
        PRESETS.iter().chain([&SAML]).find(|preset| preset.name == name)
    }

    pub(crate) fn of(provider: &SocialProvider) -> &'static Self {
        let issuer = provider.issuer.as_deref().unwrap_or_default();
        PRESETS
            .iter()
            .find(|preset| preset.kind == provider.kind && issuer.contains(preset.issuer))
            .unwrap_or(&SAML)
    }
}

pub(super) fn provider_label<'a>(name: &'a str, provider: &'a SocialProvider) -> &'a str {
    let preset = ProviderPreset::of(provider);
    provider.display_name.as_deref().unwrap_or(if preset.name == name { preset.title } else { name })
}
