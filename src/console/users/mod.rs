//! A tenant's users, with their groups, attributes, invitations and imports.

pub(crate) mod actions;
pub(crate) mod attributes;
pub(crate) mod data_export;
pub(crate) mod group_list;
pub(crate) mod groups;
pub(crate) mod impersonate;
pub(crate) mod import;
mod import_file;
pub(crate) mod invite;
pub(crate) mod list;
pub(crate) mod receipt;
pub(crate) mod role_expiry;
pub(crate) mod table;
mod user_mails;
pub(crate) mod user_page;
