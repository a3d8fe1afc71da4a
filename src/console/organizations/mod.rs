//! A tenant's organizations, with their members and their connections.

pub(crate) mod connections;
mod keys;
pub(crate) mod list;
mod member_roles;
pub(crate) mod pages;
