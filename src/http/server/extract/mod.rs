//! Extractors: bodies, path identifiers, conditions, paging, the caller and the client's address.
//!
//! Input is parsed here, with a limit on every size. Handlers get typed values.

pub mod body;
pub mod caller;
pub mod client_info;
pub mod conditions;
mod extracted;
pub mod idempotency;
pub mod page;
mod path_tenant;
pub mod query;
mod query_tenant;
mod requester;
pub mod segment;
pub mod upload;

pub use body::{JsonBody, OptionalJsonBody};
pub use caller::Caller;
pub use client_info::ClientInfo;
pub use conditions::{MinIndex, precondition_of};
pub use extracted::Extracted;
pub use hellojohn_api::PageOf;
pub use page::Page;
pub use path_tenant::PathTenant;
pub use query::Query;
pub use query_tenant::{OptionalQueryTenant, QueryTenant};
pub use segment::{PathParam, Segment};
