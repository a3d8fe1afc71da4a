//! The pages of applications, APIs and workloads.

mod access_lists;
mod access_review;
mod apis;
mod connect;
mod exceptions;
mod form_tabs;
mod provisioning;
mod trials;
mod workloads;
