//! What `--for` needs of the command line and of the API.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use hellojohn_control::Slug;
use hellojohn_domain::applications::{APPLICATIONS, Application, ProviderMetadata};

use crate::cli::api::ApiClient;
use crate::cli::error::CommandError;

/// Reads the value of `--for`, and lists the known applications in the help.
pub(super) fn known_application() -> impl TypedValueParser<Value = &'static Application> {
    let names = APPLICATIONS.iter().map(|known| PossibleValue::new(known.name).help(known.title));
    PossibleValuesParser::new(names).try_map(|name| {
        APPLICATIONS.iter().copied().find(|known| known.name == name).ok_or("it is not known")
    })
}

/// Where applications find the tenant.
pub(super) async fn fetch_metadata(api: &ApiClient, tenant: &Slug) -> Result<ProviderMetadata, CommandError> {
    let tenant = api.get(&format!("/v1/admin/tenants/{tenant}")).await?.body;
    let discovery = api.get(&ProviderMetadata::discovery_path(&tenant)).await?.body;
    ProviderMetadata::new(&tenant, &discovery)
        .ok_or_else(|| CommandError::failed("the discovery document lacks issuer or userinfo_endpoint"))
}
