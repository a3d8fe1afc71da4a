//! Cleans the settings of a tenant as the node's own are cleaned: administrators paste both from other consoles.
//!
//! This happens before the command is made, so that the state machine decides as it did before.

use hellojohn_api::operations::tenants::TenantInput;
use hellojohn_control::documents::{DirectoryPatch, Patch, SmtpPatch, SocialProviderPatch};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::values::pasted::trim;

use super::provisioning_settings::clean_provisioning;

/// Where an issuer has its document; consoles show this address in place of the issuer.
const DISCOVERY: &str = "/.well-known/openid-configuration";

pub(crate) fn cleaned(mut input: TenantInput) -> TenantInput {
    let Patch::Set(settings) = &mut input.settings else { return input };
    if let Patch::Set(url) = &mut settings.public_url {
        *url = trim(url).trim_end_matches('/').to_ascii_lowercase();
    }
    if let Patch::Set(smtp) = &mut settings.smtp {
        clean_smtp(smtp);
    }
    if let Patch::Set(sms) = &mut settings.sms {
        [&mut sms.url, &mut sms.account, &mut sms.key_sid, &mut sms.from].into_iter().for_each(text);
        secret(&mut sms.secret);
    }
    if let Patch::Set(webhooks) = &mut settings.webhooks {
        for webhook in webhooks.values_mut() {
            if let Patch::Set(webhook) = webhook {
                text(&mut webhook.url);
                [
                    &mut webhook.secret,
                    &mut webhook.next_secret,
                    &mut webhook.authorization,
                    &mut webhook.headers,
                ]
                .into_iter()
                .for_each(secret);
            }
        }
    }
    if let Patch::Set(hooks) = &mut settings.hooks {
        if let Patch::Set(hook) = &mut hooks.registration {
            text(&mut hook.url);
            secret(&mut hook.secret);
        }
        if let Patch::Set(hook) = &mut hooks.password {
            text(&mut hook.url);
            secret(&mut hook.secret);
        }
        if let Patch::Set(hook) = &mut hooks.claims {
            text(&mut hook.url);
            secret(&mut hook.secret);
        }
    }
    if let Patch::Set(targets) = &mut settings.provisioning {
        for target in targets.values_mut() {
            if let Patch::Set(target) = target {
                clean_provisioning(target);
                [&mut target.token_url, &mut target.client_id, &mut target.scope].into_iter().for_each(text);
                secret(&mut target.client_secret);
            }
        }
    }
    if let Patch::Set(directories) = &mut settings.directories {
        for directory in directories.values_mut() {
            if let Patch::Set(DirectoryPatch {
                server,
                base_dn,
                bind_dn,
                user_search_base,
                group_search_base,
                ..
            }) = directory
            {
                [server, base_dn, bind_dn, user_search_base, group_search_base].into_iter().for_each(text);
            }
        }
    }
    if let Patch::Set(providers) = &mut settings.social_providers {
        for provider in providers.values_mut() {
            if let Patch::Set(provider) = provider {
                clean_provider(provider);
            }
        }
    }
    input
}

fn clean_smtp(smtp: &mut SmtpPatch<SecretString>) {
    [&mut smtp.host, &mut smtp.username, &mut smtp.from].into_iter().for_each(text);
    secret(&mut smtp.password);
    if let Patch::Set(oauth) = &mut smtp.oauth {
        [&mut oauth.token_url, &mut oauth.client_id, &mut oauth.scope].into_iter().for_each(text);
        [&mut oauth.client_secret, &mut oauth.refresh_token].into_iter().for_each(secret);
    }
}

fn clean_provider(provider: &mut SocialProviderPatch<SecretString>) {
    let SocialProviderPatch { client_id, issuer, team_id, key_id, .. } = provider;
    [client_id, issuer, team_id, key_id].into_iter().for_each(text);
    let SocialProviderPatch { authorization_endpoint, token_endpoint, userinfo_endpoint, .. } = provider;
    [authorization_endpoint, token_endpoint, userinfo_endpoint].into_iter().for_each(text);
    secret(&mut provider.client_secret);
    if let Patch::Set(issuer) = &mut provider.issuer
        && let Some(bare) = issuer.strip_suffix(DISCOVERY)
    {
        issuer.truncate(bare.len());
    }
}

fn text(value: &mut Patch<String>) {
    if let Patch::Set(value) = value {
        *value = trim(value).to_owned();
    }
}

fn secret(value: &mut Patch<SecretString>) {
    if let Patch::Set(value) = value {
        *value = SecretString::from(trim(value.expose()));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn pasted_values_lose_what_came_along() {
        let provider = json!({"clientId": " 1.apps.example\n", "clientSecret": "s\u{200b} ",
            "issuer": "https://op.example/.well-known/openid-configuration "});
        let input =
            json!({"settings": {"smtp": {"host": "mail.example "}, "socialProviders": {"op": provider}}});
        let input = cleaned(serde_json::from_value(input).unwrap());
        let settings = input.settings.as_set().unwrap();
        assert_eq!(settings.smtp.as_set().unwrap().host.as_set().unwrap(), "mail.example");
        let provider = settings.social_providers.as_set().unwrap()["op"].as_set().unwrap();
        assert_eq!(provider.client_id.as_set().unwrap(), "1.apps.example");
        assert_eq!(provider.client_secret.as_set().unwrap().expose(), "s");
        assert_eq!(provider.issuer.as_set().unwrap(), "https://op.example");
    }
}
