//! The operations with their requests and responses, one file for each area.
//!
//! Doc comments in these files are published in the OpenAPI description. A command reads the responses of older nodes too,
//! so a new field of a response needs `#[serde(default)]`.
//!
//! Keywords for the tests that make requests from the description:
//! - `x-exclusive`: fields that must not be sent together
//! - `x-minimal`: fields of which none is required, but which are needed together
//! - `x-judged-alone`: items that are refused one by one inside a 200
//! - `x-judged-together`: an object whose errors name the object and not its fields
//! - `x-ignored`: read-only fields, which are accepted as a GET returns them

pub mod access_lists;
pub mod accounts;
pub mod api_keys;
pub mod audit;
pub mod bulk_actions;
pub mod bulk_changes;
pub mod challenges;
pub mod changes;
pub mod clients;
pub mod cluster;
pub mod consents;
pub mod data_export;
pub mod databases;
pub mod discovery;
pub mod doctor;
pub mod events;
pub mod explain;
pub mod factor_logins;
pub mod files;
pub mod groups;
pub mod health;
pub mod help_desk;
pub mod impersonations;
pub mod import;
pub mod keys;
pub mod mail;
pub mod me;
pub mod mfa;
pub mod organization_invitations;
pub mod organization_keys;
pub mod organization_sso;
pub mod organizations;
pub mod own_factors;
pub mod own_organizations;
pub mod pictures;
pub mod provisioning;
pub mod rbac;
pub mod receipt;
pub mod scopes;
pub mod session;
pub mod social;
pub mod sources;
pub mod stats;
pub mod tenants;
pub mod used_uris;
pub mod users;
pub mod webhooks;

use crate::OperationSpec;

const AREAS: &[&[&OperationSpec]] = &[
    access_lists::OPERATIONS,
    accounts::OPERATIONS,
    api_keys::OPERATIONS,
    audit::OPERATIONS,
    bulk_actions::OPERATIONS,
    bulk_changes::OPERATIONS,
    challenges::OPERATIONS,
    changes::OPERATIONS,
    clients::OPERATIONS,
    cluster::OPERATIONS,
    consents::OPERATIONS,
    data_export::OPERATIONS,
    databases::OPERATIONS,
    discovery::OPERATIONS,
    doctor::OPERATIONS,
    events::OPERATIONS,
    explain::OPERATIONS,
    files::OPERATIONS,
    groups::OPERATIONS,
    health::OPERATIONS,
    help_desk::OPERATIONS,
    impersonations::OPERATIONS,
    import::OPERATIONS,
    keys::OPERATIONS,
    mail::OPERATIONS,
    me::OPERATIONS,
    own_organizations::OPERATIONS,
    mfa::OPERATIONS,
    factor_logins::OPERATIONS,
    own_factors::OPERATIONS,
    organizations::OPERATIONS,
    organization_invitations::OPERATIONS,
    organization_keys::OPERATIONS,
    organization_sso::OPERATIONS,
    pictures::OPERATIONS,
    provisioning::OPERATIONS,
    rbac::OPERATIONS,
    receipt::OPERATIONS,
    scopes::OPERATIONS,
    session::OPERATIONS,
    social::OPERATIONS,
    sources::OPERATIONS,
    stats::OPERATIONS,
    tenants::OPERATIONS,
    used_uris::OPERATIONS,
    users::OPERATIONS,
    webhooks::OPERATIONS,
];

/// Every operation of the API.
pub fn all() -> impl Iterator<Item = &'static OperationSpec> {
    AREAS.iter().flat_map(|area| area.iter().copied())
}
