//! What a node and the commands on its host both take from its configuration.

use std::path::Path;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::error::CommandError;
use hellojohn_config::{Config, Loaded, text_file};
use hellojohn_crypto::sealed::{MasterKeyError, Sealer};
use hellojohn_domain::accounts::password_policy::Blacklist;
use zeroize::Zeroizing;

use crate::derived_key::load_config;

/// Name of a node that runs alone and was given none.
pub(crate) const ALONE: &str = "single";

/// The configuration of the node on this host.
pub fn node_config(context: &CommandContext<'_>) -> Result<Loaded, CommandError> {
    Ok(load_config(&context.inputs()?)?)
}

pub fn node_name(config: &Config) -> String {
    config.cluster.node_id.as_ref().map_or_else(|| ALONE.to_owned(), ToString::to_string)
}

/// The sealers of `SIGNING_MASTER_KEY` and `SECRETBOX_MASTER_KEY`, in this order.
pub fn sealers(config: &Config) -> Result<(Arc<Sealer>, Arc<Sealer>), MasterKeyError> {
    let keys = &config.keys;
    let secondary = keys.secondary_signing_master_key.as_ref().map(|key| Sealer::signing(key.expose()));
    let signing = Sealer::signing(keys.signing_master_key.expose())?.with_secondary(secondary.transpose()?);
    let sealer_of = |key: &[u8; 32]| Sealer::secretbox(Zeroizing::new(STANDARD.encode(key)).as_str());
    let (primary, secondary) = keys.secretbox_keys();
    let secretbox = sealer_of(&primary)?.with_secondary(secondary.as_deref().map(sealer_of).transpose()?);
    Ok((Arc::new(signing), Arc::new(secretbox)))
}

/// The passwords in the file of `SECURITY_PASSWORD_BLACKLIST_PATH`.
pub fn blacklist(path: Option<&Path>) -> Result<Blacklist, String> {
    let Some(path) = path else { return Ok(Blacklist::default()) };
    let text = text_file::read(path, Blacklist::MAX_BYTES)
        .map_err(|error| format!("SECURITY_PASSWORD_BLACKLIST_PATH: {}: {error}", path.display()))?;
    Ok(Blacklist::parse(&text))
}
