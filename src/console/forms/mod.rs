//! Forms that are made from a document's declaration, and the confirmations before a write.

pub(crate) mod access_question;
pub(crate) mod editor;
pub(crate) mod expiry_field;
mod field_defaults;
mod field_view;
pub(crate) mod fields;
pub(crate) mod form;
mod form_errors;
pub(crate) mod form_values;
pub(crate) mod steps;
mod suggestions;
