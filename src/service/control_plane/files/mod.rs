//! Export, plan and apply a tenant's configuration files.
//!
//! A draft turns the files into ordinary writes. It checks each as a single write is checked, and rehearses it on a copy of
//! the state. A plan shows the result. An apply proposes the writes as one command.
//!
//! `raft/src/projection/` writes the YAML files on a node's own disk.

mod apis;
mod apply;
mod clients;
mod draft;
mod export;
mod groups;
mod offers;
mod patch;
mod permissions;
mod proxy_headers;
mod scopes;
mod tenant;
