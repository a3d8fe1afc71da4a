//! Forms that are made from a document's declaration, and the confirmations before a write.

pub(crate) mod access_question;
pub(crate) mod day_picker;
pub(crate) mod editor;
mod field_defaults;
mod field_view;
pub(crate) mod fields;
pub(crate) mod form;
mod form_errors;
pub(crate) mod form_values;
pub(crate) mod new_names;
mod picked_fields;
pub(crate) mod picker;
pub(crate) mod steps;
