//! What the flows of OAuth store: codes, consents, requests of devices, pushed requests and used assertions.

pub mod client_assertions;
pub mod codes;
pub mod consents;
pub mod device_requests;
pub mod pushed_requests;
pub mod used_uris;
