//! Applications that people run, unchanged, against a node with TLS. Each is registered twice: by name and return
//! address, which must let a person in; then by `hellojohn admin clients put --for`, whose lines are entered as they
//! are printed, and which must give the person their rights. `upstreams` turns it round: there the others are the providers.

mod gitea;
mod keycloak;
mod kubernetes;
mod minio;
mod oauth2_proxy;
mod provider;
mod upstreams;
mod vault;
