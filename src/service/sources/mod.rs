//! Identity providers, directories and SCIM sources: which account an outside identity gets, and what they may fill.

pub mod linker;
pub(crate) mod mapped_attributes;
pub mod providers;
pub(crate) mod scim;

pub use self::scim::{ScimCaller, ScimChange, ScimResource};
