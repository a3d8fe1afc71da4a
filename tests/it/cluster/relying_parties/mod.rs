//! OpenID Connect libraries against three nodes, with every request at another one.
//!
//! The programs are in `tests/interop/relying-parties`, each written as its library's documentation shows, and in
//! `docs/connect/`. They get their settings from the environment, and the test acts as the person at the
//! browser. `generated_clients` uses the same runtimes.

mod client_script;
mod device;
mod fixture;
mod generated_clients;
mod grpc;
mod guide;
mod mcp;
mod new_services;
mod node;
mod paseto;
mod passkey_answers;
mod program;
mod python;
mod runtimes;
mod rust;
mod saml;
mod scim;
mod token_checks;
mod traces;
mod webhooks;
