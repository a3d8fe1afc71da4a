//! What `--for` needs of the command line and of the API.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use hellojohn_api::operations::discovery::{GetOpenidConfiguration, GetTenantOpenidConfiguration};
use hellojohn_api::operations::tenants::GetTenant;
use hellojohn_client::ApiClient;
use hellojohn_control::documents::{IssuerMode, Tenant};
use hellojohn_control::{Slug, field};
use hellojohn_domain::applications::{
    APPLICATIONS, Application, PROXY_PRESETS, ProviderMetadata, ProxyPreset, SAML_PRESETS, SamlPreset,
};
use serde_json::json;

use crate::error::CommandError;

/// The value of `--for`.
#[derive(Debug, Clone, Copy)]
pub(super) enum ClientPreset {
    Oidc(&'static Application),
    Saml(&'static SamlPreset),
    Proxy(&'static ProxyPreset),
}

/// Reads the value of `--for`, and lists the known applications in the help.
pub(super) fn known_application() -> impl TypedValueParser<Value = ClientPreset> {
    let names = APPLICATIONS.iter().map(|known| PossibleValue::new(known.name).help(known.title));
    let of_saml = SAML_PRESETS.iter().map(|known| PossibleValue::new(known.name).help(known.title));
    let proxies = PROXY_PRESETS
        .iter()
        .map(|known| PossibleValue::new(known.name).help(format!("a site behind {}", known.title)));
    PossibleValuesParser::new(names.chain(of_saml).chain(proxies)).try_map(|name| {
        let oidc = APPLICATIONS.iter().find(|known| known.name == name).map(ClientPreset::Oidc);
        let saml = SAML_PRESETS.iter().find(|known| known.name == name).map(ClientPreset::Saml);
        let proxy = PROXY_PRESETS.iter().find(|known| known.name == name).map(ClientPreset::Proxy);
        oidc.or(saml).or(proxy).ok_or("it is not known")
    })
}

/// Where applications find the tenant.
pub(super) async fn fetch_metadata(api: &ApiClient, slug: &Slug) -> Result<ProviderMetadata, CommandError> {
    let tenant = api.send(GetTenant::call(slug)).await?.json;
    let discovery = if *field!(Tenant.settings.issuer_mode).of(&tenant) == json!(IssuerMode::Path) {
        api.send(GetTenantOpenidConfiguration::call(slug)).await?.json
    } else {
        api.send(GetOpenidConfiguration::call()).await?.json
    };
    ProviderMetadata::new(&tenant, &discovery)
        .ok_or_else(|| CommandError::failed("the discovery document lacks issuer or userinfo_endpoint"))
}
