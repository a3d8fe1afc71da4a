//! The APIs for administrators and users, at a single node.

#![expect(clippy::unwrap_used, clippy::panic, reason = "helpers of tests fail the test")]

mod admin;
mod attributes;
mod bearer;
mod changes;
mod consents;
mod control_plane;
mod explain;
mod export;
mod gating;
mod generated;
mod grpc;
mod https_only;
pub(crate) mod import;
mod import_exports;
mod instant_logout;
mod invitations;
mod key_import;
mod key_leak;
mod older_systems;
pub(crate) mod organizations;
mod own;
pub(crate) mod pictures;
pub(crate) mod provisioning;
mod rbac;
pub(crate) mod scim;
pub(crate) mod sources;
mod stats;
mod tenant_generations;
pub(crate) mod tenant_roles;
mod user_filters;
mod user_store;
mod usernames;
mod users;
