//! The extractor of types that belong to the services.

/// Takes a `T` from the request. The services know no axum, so their types cannot be extractors themselves.
#[derive(Debug)]
pub struct Extracted<T>(pub T);
