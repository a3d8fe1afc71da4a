//! Values of no single subject, as users type, paste and export them. They use no subject.

pub mod any_base64;
pub mod color;
pub mod derived_slug;
pub mod exported_values;
pub mod merge_patch;
mod named_schemas;
pub mod pasted;
pub mod pem_blocks;
pub mod recipients;
pub mod spreadsheet;
pub(crate) mod stable_names;
pub mod suggest;
pub mod typed_time;
