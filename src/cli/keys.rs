//! `hellojohn keys …`: the signing keys of the global issuer or of a tenant.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};
use hellojohn_api::operations::keys::{
    ActivationTime, ImportGlobalKey, ImportTenantKey, KeyImport, ListGlobalKeys, ListTenantKeys,
    RotateGlobalKeys, RotateTenantKeys, RotatedKey, RotationOptions, ShownKey, SigningKeyPage,
};
use hellojohn_api::operations::tenants::ListTenants;
use hellojohn_client::{ApiAnswer, ApiClient};
use hellojohn_config::value::duration;
use hellojohn_control::documents::{Alg, Tenant};
use hellojohn_control::{Slug, field};
use serde_json::{Value, json};

use super::connection::ApiConnection;
use super::context::CommandContext;
use super::document;
use super::error::{CommandError, ExitKind};
use super::reseal::ResealSecretsArgs;
use super::terminal::{cell, pairs, table};
use crate::response_field::read_field;
use crate::runtime::block_on;

#[derive(Debug, Subcommand)]
pub enum KeysCommand {
    /// List the signing keys and their states
    ///
    /// A 'next' key is published and will sign later. An 'active' key signs tokens. A 'retiring' key has stopped
    /// signing, and stays published until its grace period expires. A 'retired' key is unpublished.
    #[command(after_long_help = "Examples:
  hellojohn keys list
  hellojohn keys list --tenant acme --output json")]
    List(ListKeys),
    /// Replace the signing key
    ///
    /// The old key stays published for the grace period, so that applications can verify its tokens until they
    /// expire. By default, the new key starts to sign when every reachable node has it.
    #[command(after_long_help = "Examples:
  hellojohn keys rotate --grace-seconds 3600
  hellojohn keys rotate --tenant acme
  hellojohn keys rotate --alg RS256 --prepublish-seconds 86400
  hellojohn keys rotate --all --activate now --grace-seconds 0     # after a compromise")]
    Rotate(Rotate),
    /// Sign with an existing private key of another system
    ///
    /// The key replaces the one of its algorithm, as in a rotation. It is Ed25519, or RSA with 2048 to 4096 bits.
    /// The file has a JWK, or PKCS#8 or PKCS#1 as PEM or Base64.
    #[command(after_long_help = "Examples:
  hellojohn keys import realm.pem --tenant acme --kid FJ86GcF3jTbNLOco4NvZkUCIUmfYCqoq
  hellojohn keys import key.jwk --global")]
    Import(ImportKey),
    /// Replace the signing key, and keep the old one published for a given time
    ///
    /// This is 'keys rotate' with --retire-after as the grace period. The leader retires the old key automatically
    /// when the grace period expires.
    #[command(after_long_help = "Examples:
  hellojohn keys retire --retire-after 168h
  hellojohn keys retire --retire-after 1h --tenant acme")]
    Retire(Retire),
    /// List the signing keys, for scripts that call 'keys -retire'
    ///
    /// In older systems, 'keys -retire' removed old keys. This command changes no key. The leader retires each key
    /// automatically when its grace period expires.
    #[command(after_long_help = "Examples:
  hellojohn keys retire-due --retire-after 168h")]
    RetireDue(RetireDue),
    /// Encrypt all stored secrets with new master keys
    ///
    /// Every node must run with the new keys as SIGNING_MASTER_KEY and SECRETBOX_MASTER_KEY, and with the old keys as
    /// SECONDARY_SIGNING_MASTER_KEY and SECONDARY_SECRETBOX_MASTER_KEY. See docs/operate/master-keys.md for the steps.
    ///
    /// The command covers the control plane and all user databases. If it is interrupted, run it again.
    #[command(after_long_help = "Examples:
  hellojohn keys reseal")]
    Reseal(ResealSecretsArgs),
}

#[derive(Debug, Args)]
pub struct RetireDue {
    /// Ignored, because a key's grace period is set when the key is replaced
    #[arg(long, value_name = "DURATION", value_parser = whole_seconds)]
    retire_after: Option<u32>,
    #[command(flatten)]
    keys: ListKeys,
}

#[derive(Debug, Args)]
pub struct ListKeys {
    /// Tenant that has its own keys [default: the global keys]
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Option<Slug>,
    #[command(flatten)]
    connection: ApiConnection,
}

/// When a new key starts to sign.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ActivationChoice {
    /// Immediately.
    Now,
}

/// Keys of which algorithm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Algorithm {
    /// Ed25519.
    #[value(name = "EdDSA")]
    EdDsa,
    /// ECDSA with P-256.
    #[value(name = "ES256")]
    Es256,
    /// RSA with 2048 bits.
    #[value(name = "RS256")]
    Rs256,
}

impl From<Algorithm> for Alg {
    fn from(alg: Algorithm) -> Self {
        match alg {
            Algorithm::EdDsa => Self::EdDsa,
            Algorithm::Es256 => Self::Es256,
            Algorithm::Rs256 => Self::Rs256,
        }
    }
}

#[derive(Debug, Args)]
pub struct Rotate {
    /// Tenant that has its own keys [default: the global keys]
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Option<Slug>,
    /// Rotate the keys of every tenant that has any, and then the global keys
    #[arg(long, conflicts_with_all = ["tenant", "alg"])]
    all: bool,
    /// Seconds that the old key stays published [default: until its tokens expire]
    #[arg(long, value_name = "N")]
    grace_seconds: Option<u32>,
    /// Seconds that the new key is published before it signs
    #[arg(long, value_name = "N")]
    prepublish_seconds: Option<u32>,
    /// Sign with the new key immediately, even before every node has it
    #[arg(long, value_name = "WHEN", conflicts_with = "prepublish_seconds")]
    activate: Option<ActivationChoice>,
    /// Algorithm of the key [default: all]
    #[arg(long, value_name = "ALG")]
    alg: Option<Algorithm>,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct ImportKey {
    /// File with the private key; - is standard input
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Tenant that has its own keys
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse, required_unless_present = "global")]
    tenant: Option<Slug>,
    /// Import a global key. Anyone with a copy of it can then administer the installation
    #[arg(long, conflicts_with = "tenant")]
    global: bool,
    /// ID under which applications know the key [default: that of the JWK]
    #[arg(long, value_name = "KID", allow_hyphen_values = true)]
    kid: Option<String>,
    /// Seconds that the replaced key stays published [default: until its tokens expire]
    #[arg(long, value_name = "N")]
    grace_seconds: Option<u32>,
    #[command(flatten)]
    connection: ApiConnection,
}

impl ImportKey {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let key = document::text(&self.file)?;
        let body = KeyImport { key: key.into(), kid: self.kid.clone(), grace_seconds: self.grace_seconds };
        let tenant = if self.global { None } else { self.tenant.as_ref() };
        let api = self.connection.authorised(context).await?;
        let answer = match tenant {
            Some(slug) => api.send(ImportTenantKey::call(slug).body(&body)).await,
            None => api.send(ImportGlobalKey::call().body(&body)).await,
        };
        let answer = answer.map_err(|error| {
            CommandError::from(error).while_doing(format!("cannot import a key for {}", named(tenant)))
        })?;
        show_rotation(&answer, context)
    }
}

#[derive(Debug, Args)]
pub struct Retire {
    /// How long the old key stays published, such as 168h, 7d or 30m
    #[arg(long, value_name = "DURATION", value_parser = whole_seconds)]
    retire_after: u32,
    /// Tenant that has its own keys [default: the global keys]
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Option<Slug>,
    /// Algorithm of the key [default: all]
    #[arg(long, value_name = "ALG")]
    alg: Option<Algorithm>,
    #[command(flatten)]
    connection: ApiConnection,
}

impl KeysCommand {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            match self {
                KeysCommand::List(ListKeys { tenant, connection }) => {
                    let api = connection.authorised(context).await?;
                    list(&api, tenant.as_ref(), context).await
                }
                KeysCommand::Reseal(reseal) => reseal.run(context).await,
                KeysCommand::RetireDue(RetireDue { keys, .. }) => {
                    let api = keys.connection.authorised(context).await?;
                    context.terminal.note(
                        "nothing to do: the leader retires each old key at its time, and no key was made",
                    );
                    list(&api, keys.tenant.as_ref(), context).await
                }
                KeysCommand::Rotate(rotate) => {
                    let api = rotate.connection.authorised(context).await?;
                    let wanted = RotationOptions {
                        grace_seconds: rotate.grace_seconds,
                        prepublish_seconds: rotate.prepublish_seconds.unwrap_or_default(),
                        activate: match rotate.activate {
                            Some(ActivationChoice::Now) => ActivationTime::Now,
                            None => ActivationTime::WhenVisible,
                        },
                        alg: rotate.alg.map(Alg::from),
                    };
                    if rotate.all {
                        Box::pin(rotate_tenants(&api, &wanted, context)).await?;
                    }
                    // The global keys come last, because they may have signed the caller's token.
                    self::rotate(&api, rotate.tenant.as_ref(), &wanted, context).await
                }
                KeysCommand::Import(import) => import.run(context).await,
                KeysCommand::Retire(retire) => {
                    let api = retire.connection.authorised(context).await?;
                    let (grace_seconds, alg) = (Some(retire.retire_after), retire.alg.map(Alg::from));
                    let wanted = RotationOptions { grace_seconds, alg, ..RotationOptions::default() };
                    self::rotate(&api, retire.tenant.as_ref(), &wanted, context).await
                }
            }
        })
    }
}

/// Rotates the keys of a tenant, or the global ones, and shows what came of it.
pub(super) async fn rotate(
    api: &ApiClient,
    tenant: Option<&Slug>,
    wanted: &RotationOptions,
    context: &mut CommandContext<'_>,
) -> Result<ExitKind, CommandError> {
    let answer = request_rotation(api, tenant, wanted).await?;
    show_rotation(&answer, context)
}

/// Includes tenants that went back to the global issuer. They keep their keys, and may sign with them again.
async fn rotate_tenants(
    api: &ApiClient,
    wanted: &RotationOptions,
    context: &mut CommandContext<'_>,
) -> Result<(), CommandError> {
    let tenants = api.list(ListTenants::call()).await?.json;
    for tenant in tenants.as_array().into_iter().flatten() {
        let slug: Slug = read_field(&field!(Tenant.slug), tenant)?;
        if !api.read(ListTenantKeys::call(&slug)).await?.items.is_empty() {
            request_rotation(api, Some(&slug), wanted).await?;
            context.terminal.note(&format!("rotated the keys of the tenant {slug}"));
        }
    }
    Ok(())
}

async fn request_rotation(
    api: &ApiClient,
    tenant: Option<&Slug>,
    wanted: &RotationOptions,
) -> Result<ApiAnswer<RotatedKey>, CommandError> {
    let answer = match tenant {
        Some(slug) => api.send(RotateTenantKeys::call(slug).optional_body(wanted)).await,
        None => api.send(RotateGlobalKeys::call().optional_body(wanted)).await,
    };
    answer.map_err(|error| {
        CommandError::from(error).while_doing(format!("cannot rotate the keys of {}", named(tenant)))
    })
}

fn show_rotation(
    answer: &ApiAnswer<RotatedKey>,
    context: &mut CommandContext<'_>,
) -> Result<ExitKind, CommandError> {
    let rotated = answer.body()?;
    context.terminal.show(&answer.json, || {
        let retiring: Vec<String> = rotated
            .retiring
            .iter()
            .map(|key| format!("{} until {}", cell(&key.kid), cell(&key.retire_at)))
            .collect();
        pairs(&[
            ("new key", cell(&rotated.kid)),
            ("algorithm", cell(&rotated.alg)),
            ("state", cell(&rotated.state)),
            ("still published", retiring.join(", ")),
        ])
    })?;
    Ok(ExitKind::Ok)
}

async fn list(
    api: &ApiClient,
    tenant: Option<&Slug>,
    context: &mut CommandContext<'_>,
) -> Result<ExitKind, CommandError> {
    let answer = match tenant {
        Some(slug) => api.send(ListTenantKeys::call(slug)).await,
        None => api.send(ListGlobalKeys::call()).await,
    };
    let answer = answer.map_err(|error| {
        CommandError::from(error).while_doing(format!("cannot list the keys of {}", named(tenant)))
    })?;
    let items: Vec<Value> = read_field(&field!(SigningKeyPage.items), &answer.json)?;
    let mut keys: Vec<_> = answer.body()?.items.into_iter().zip(items).collect();
    keys.sort_by_key(|(key, _)| key.created_at);
    let (keys, items): (Vec<ShownKey>, Vec<Value>) = keys.into_iter().unzip();
    context.terminal.show(&json!({ "items": items }), || {
        let row = |ShownKey { kid, alg, state, created_at, not_before, retire_at, .. }: &ShownKey| {
            vec![cell(kid), cell(alg), cell(state), cell(created_at), cell(not_before), cell(retire_at)]
        };
        let rows: Vec<Vec<String>> = keys.iter().map(row).collect();
        table(&["KID", "ALG", "STATE", "CREATED", "SIGNS FROM", "RETIRES"], &rows, "no keys")
    })?;
    Ok(ExitKind::Ok)
}

fn named(tenant: Option<&Slug>) -> String {
    tenant.map_or_else(|| "the global issuer".to_owned(), |slug| format!("the tenant {slug}"))
}

/// A duration in whole seconds.
fn whole_seconds(text: &str) -> Result<u32, String> {
    let duration: Option<Duration> = duration::parse(text);
    duration
        .filter(|duration| duration.subsec_millis() == 0)
        .and_then(|duration| u32::try_from(duration.as_secs()).ok())
        .ok_or_else(|| "write a duration of whole seconds, for example 168h, 7d or 30m".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_whole_seconds() {
        assert_eq!(whole_seconds("168h"), Ok(604_800));
        assert_eq!(whole_seconds("7d"), Ok(604_800));
        assert_eq!(whole_seconds("90"), Ok(90));
        for bad in ["1500ms", "", "soon", "-1h", "9999999h"] {
            assert!(whole_seconds(bad).is_err(), "{bad}");
        }
    }
}
