//! Defaults of new tenants and clients, which the leader writes into the command.
//!
//! What a command does never changes, so that all releases in a cluster agree. A default is therefore a member of the
//! patch, and only a document that does not exist yet gets one.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_api::operations::tenants::TenantInput;
use hellojohn_control::documents::{
    Alg, ClientDefaults, ClientPatch, ClientType, GrantType, Patch, SettingsPatch,
};
use hellojohn_control::format::{ACCESS_FORMAT, APPLICATIONS_FORMAT};
use hellojohn_control::{FIRST_PUBLISHED_FORMAT, TenantEntry, View};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::applications::usual_scopes::usual_scopes;
use tokio::time::Instant;

use super::ControlPlaneService;

/// RS256 first: applications that were told nothing expect it of ID tokens (OpenID Connect Dynamic Client Registration
/// 1.0 §2). Access tokens are signed with EdDSA wherever the tenant has it.
const COMPATIBLE_ALGS: [Alg; 2] = [Alg::Rs256, Alg::EdDsa];

/// How long the first tenant of a new cluster waits for the format and the RSA key of the cluster. Both are there within
/// a second, unless a founder is down.
const SETTLES_WITHIN: Duration = Duration::from_secs(10);

/// The defaults of new tenants. Until every node knows the newer ones, a tenant cannot record them. Without a global
/// RSA key nobody could log in with them. `configured` is `CLIENT_DEFAULTS`.
pub(super) fn defaults_of_new_tenants(view: &View, configured: Option<ClientDefaults>) -> ClientDefaults {
    let formed = || view.formation().map_or(ClientDefaults::Strict, |formation| formation.client_defaults());
    let has_key = view.global_keys().active(Alg::Rs256).is_some();
    if view.format() < APPLICATIONS_FORMAT || !has_key {
        ClientDefaults::Strict
    } else {
        configured.unwrap_or_else(formed)
    }
}

impl ControlPlaneService {
    /// Waits until a new cluster has what new tenants need. The time is limited for all tenants together.
    pub(super) async fn wait_until_settled(&self) {
        if self.client_defaults == Some(ClientDefaults::Strict) {
            return;
        }
        let by = *self.settled_by.get_or_init(|| Instant::now() + SETTLES_WITHIN);
        let is_settled = |view: &Arc<View>| {
            view.format() >= FIRST_PUBLISHED_FORMAT && view.global_keys().active(Alg::Rs256).is_some()
        };
        let mut views = self.plane.node().views();
        if tokio::time::timeout_at(by, views.wait_for(is_settled)).await.is_err() {
            tracing::warn!(
                "a member of the new cluster is missing, so new tenants get the strict CLIENT_DEFAULTS"
            );
        }
    }
}

/// Adds the defaults of a tenant that does not exist yet.
pub(super) fn complete_tenant(mut input: TenantInput, defaults: ClientDefaults) -> TenantInput {
    let chosen = input.settings.as_set().and_then(|settings| settings.client_defaults.as_set());
    match chosen.copied().unwrap_or(defaults) {
        ClientDefaults::Strict => return input,
        ClientDefaults::Compatible => {}
    }
    let given = match input.settings {
        Patch::Set(settings) => settings,
        Patch::Keep | Patch::Clear => SettingsPatch::<SecretString>::default(),
    };
    input.settings = Patch::Set(SettingsPatch {
        client_defaults: Patch::Set(ClientDefaults::Compatible),
        signing_algs: or_default(given.signing_algs, || COMPATIBLE_ALGS.to_vec()),
        ..given
    });
    input
}

/// Adds the defaults of a client that `entry` does not have yet.
pub(super) fn complete_client(patch: ClientPatch, entry: &TenantEntry) -> ClientPatch {
    match entry.tenant.settings.client_defaults {
        ClientDefaults::Strict => return patch,
        ClientDefaults::Compatible => {}
    }
    let is_confidential = patch.client_type.as_set() == Some(&ClientType::Confidential);
    let has_codes = patch.grant_types.as_set().is_none_or(|grants| {
        grants.contains(&GrantType::AuthorizationCode) || grants.contains(&GrantType::DeviceCode)
    });
    let has_users = has_codes
        || patch
            .exceptions
            .as_set()
            .is_some_and(|exceptions| exceptions.password_grant.as_set() == Some(&true));
    ClientPatch {
        require_pkce: if is_confidential {
            or_default(patch.require_pkce, || false)
        } else {
            patch.require_pkce
        },
        scopes: if has_users { or_default(patch.scopes, || usual_scopes(entry)) } else { patch.scopes },
        ..patch
    }
}

/// A new service provider receives the same usernames as OpenID Connect. Older ones keep the names that they know.
pub(super) fn share_usernames(patch: &mut ClientPatch, format: u16) {
    if let Patch::Set(saml) = &mut patch.saml
        && format >= ACCESS_FORMAT
        && saml.use_preferred_username.is_keep()
    {
        saml.use_preferred_username = Patch::Set(true);
    }
}

/// A client that becomes public needs PKCE from then on. This is right whatever the client was before.
pub(super) fn protect_public_client(patch: ClientPatch) -> ClientPatch {
    let becomes_public = match patch.client_type {
        Patch::Keep => false,
        Patch::Clear | Patch::Set(ClientType::Public) => true,
        Patch::Set(ClientType::Confidential) => false,
    };
    let require_pkce =
        if becomes_public { or_default(patch.require_pkce, || true) } else { patch.require_pkce };
    ClientPatch { require_pkce, ..patch }
}

/// The value that the patch sets, or the default. For a new document `null` is the same as nothing.
pub(super) fn or_default<T>(patch: Patch<T>, default: impl FnOnce() -> T) -> Patch<T> {
    match patch {
        Patch::Set(value) => Patch::Set(value),
        Patch::Keep | Patch::Clear => Patch::Set(default()),
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_control::documents::Client;
    use hellojohn_control::{
        Batch, ClientId, Command, Envelope, Issuer, Machine, ScopeName, Slug, Timestamp,
    };
    use hellojohn_domain::applications::usual_scopes::has_usual_scopes;
    use serde_json::{Value, json};
    use uuid::Uuid;

    use super::*;

    fn tenant(input: Value, defaults: ClientDefaults) -> Value {
        let completed = complete_tenant(serde_json::from_value(input).unwrap(), defaults);
        let patch = completed.try_map_secrets(&mut |_, _| Err::<hellojohn_control::Sealed, _>("a secret"));
        serde_json::to_value(patch.unwrap()).unwrap()
    }

    #[test]
    fn a_new_tenant_gets_the_defaults_that_it_does_not_choose() {
        let (strict, compatible) = (ClientDefaults::Strict, ClientDefaults::Compatible);
        let both = json!({"signingAlgs": ["RS256", "EdDSA"], "clientDefaults": "compatible"});
        for none in [json!({}), json!({"settings": null}), json!({"settings": {"signingAlgs": null}})] {
            assert_eq!(tenant(none.clone(), compatible), json!({"settings": both}), "{none}");
        }
        assert_eq!(tenant(json!({}), strict), json!({}), "the command of the first release");
        assert_eq!(
            tenant(json!({"settings": {"clientDefaults": "compatible"}}), strict),
            json!({"settings": both})
        );
        let own = json!({"settings": {"signingAlgs": ["ES256"], "clientDefaults": "compatible"}});
        assert_eq!(tenant(json!({"settings": {"signingAlgs": ["ES256"]}}), compatible), own);
        let chosen = json!({"settings": {"clientDefaults": "strict"}});
        assert_eq!(tenant(chosen.clone(), compatible), chosen);
    }

    /// The tenant `acme` with these settings, as the state machine makes it.
    fn entry(settings: &Value, scopes: &[&str]) -> Arc<TenantEntry> {
        let mut machine = Machine::new(Issuer::new("https://id.example.com"));
        let slug = Slug::parse("acme").unwrap();
        let members = [("n1".to_owned(), 1)].into();
        let patch = serde_json::from_value(json!({"settings": settings})).unwrap();
        let scope_list = scopes.iter().map(|name| json!({"name": name})).collect::<Vec<_>>();
        for command in [
            Command::FormCluster { cluster_id: Uuid::nil(), members },
            Command::RaiseFormat { to: APPLICATIONS_FORMAT, seen: [1].into(), issuer: None },
            Command::PutTenant { slug: slug.clone(), patch: Box::new(patch), new_keys: Vec::new() },
            Command::PutScopes {
                slug: slug.clone(),
                scopes: serde_json::from_value(json!(scope_list)).unwrap(),
                mode: hellojohn_control::ScopesMode::Replace,
            },
        ] {
            let envelope = Envelope {
                at: Timestamp::from_secs(1),
                actor: "test".to_owned(),
                request_id: "r".to_owned(),
                correlation_id: None,
                ip: None,
                precondition: None,
                idempotency: None,
                command,
            };
            machine.apply(&Batch::new(vec![envelope])).unwrap().pop().unwrap().unwrap();
        }
        Arc::clone(machine.view(1).tenant(&slug).unwrap())
    }

    fn client(patch: &Value, entry: &TenantEntry) -> Value {
        let patch = serde_json::from_value(patch.clone()).unwrap();
        serde_json::to_value(complete_client(patch, entry)).unwrap()
    }

    #[test]
    fn a_new_client_follows_its_tenant() {
        let compatible = json!({"clientDefaults": "compatible"});
        let full = entry(&compatible, &["openid", "profile", "email", "offline_access", "orders:read"]);
        let usual = json!(["openid", "profile", "email", "offline_access"]);
        assert_eq!(client(&json!({}), &full), json!({"scopes": usual}));
        assert_eq!(
            client(&json!({"client_type": "confidential", "scopes": null}), &full),
            json!({"client_type": "confidential", "scopes": usual, "require_pkce": false})
        );
        let few = entry(&compatible, &["email", "openid"]);
        assert_eq!(client(&json!({}), &few), json!({"scopes": ["openid", "email"]}));
        let strict = entry(&json!({}), &["openid"]);
        for chosen in [
            json!({"client_type": "confidential", "scopes": [], "require_pkce": true}),
            json!({"client_type": "confidential", "grant_types": ["client_credentials"], "require_pkce": true}),
        ] {
            assert_eq!(client(&chosen, &full), chosen);
        }
        let plain = json!({"client_type": "confidential"});
        assert_eq!(client(&plain, &strict), plain, "the command of the first release");
    }

    #[test]
    fn only_a_client_with_just_the_usual_scopes_gives_them_up() {
        let full = entry(&json!({"clientDefaults": "compatible"}), &["openid", "email", "orders:read"]);
        let strict = entry(&json!({}), &["openid", "email"]);
        let with = |scopes: &[&str]| Client {
            scopes: scopes.iter().map(|name| ScopeName::parse(name).unwrap()).collect(),
            ..Client::new(Uuid::nil(), ClientId::parse("web").unwrap(), Timestamp::from_secs(1))
        };
        assert!(has_usual_scopes(&with(&["openid", "email"]), &full));
        for other in [&["openid"][..], &["openid", "email", "orders:read"], &[]] {
            assert!(!has_usual_scopes(&with(other), &full), "{other:?}");
        }
        assert!(!has_usual_scopes(&with(&["openid", "email"]), &strict));
    }

    #[test]
    fn a_client_that_becomes_public_needs_pkce() {
        let protected = |patch: Value| {
            serde_json::to_value(protect_public_client(serde_json::from_value(patch).unwrap())).unwrap()
        };
        assert_eq!(protected(json!({"client_type": "public"}))["require_pkce"], true);
        assert_eq!(protected(json!({"client_type": null}))["require_pkce"], true);
        for other in [json!({"name": "Web"}), json!({"client_type": "confidential"})] {
            assert_eq!(protected(other.clone()), other);
        }
    }
}
