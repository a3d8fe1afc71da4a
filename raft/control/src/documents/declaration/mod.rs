//! How a document is declared once, and what follows from that: patches, checks, schemas and the paths of fields.

pub(super) mod declare;
pub(super) mod field_class;
pub(super) mod field_path;
pub mod patch;
pub(super) mod schema;
pub(super) mod value;
