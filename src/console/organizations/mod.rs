//! A tenant's organizations, with their members and their connections.

pub(crate) mod connections;
pub(crate) mod pages;
