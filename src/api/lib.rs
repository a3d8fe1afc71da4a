//! The contract of the HTTP API. Each operation is declared once, in the file of its area.
//!
//! The router, the console, the command line and the OpenAPI description all use that declaration.

mod call;
mod code;
mod credential;
mod field_paths;
mod guard;
pub mod json;
pub mod openapi;
mod operation;
pub mod operations;
pub mod page;
pub mod parameter;
pub mod problem;
pub mod request;
pub mod response;
pub mod schema;

pub use call::{ApiCall, UntypedCall};
pub use code::Code;
pub use credential::{Credential, CredentialFlow};
pub use guard::{AdminTask, Auth, Plane, Verb};
pub use operation::{Operation, OperationSpec};
pub use page::PageOf;
pub use problem::FieldError;
