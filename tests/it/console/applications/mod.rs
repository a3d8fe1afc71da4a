//! The pages of applications, APIs and workloads.

mod access_lists;
mod apis;
mod connect;
mod exceptions;
mod form_tabs;
mod provisioning;
mod trials;
mod workloads;
