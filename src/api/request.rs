//! The kinds of request bodies.

use std::marker::PhantomData;

use schemars::JsonSchema;

use crate::schema::{SchemaFn, schema_of};

/// How an operation takes its body.
pub trait BodyKind {
    const SPEC: Option<BodySpec>;
}

/// A request body, for the OpenAPI description.
#[derive(Debug, Clone, Copy)]
pub struct BodySpec {
    pub(crate) media_type: &'static str,
    pub(crate) is_required: bool,
    pub(crate) schema: SchemaFn,
}

#[derive(Debug)]
pub struct NoBody;

impl BodyKind for NoBody {
    const SPEC: Option<BodySpec> = None;
}

macro_rules! body_kinds {
    ($($(#[$doc:meta])* $name:ident: $media_type:literal, required $is_required:literal;)+) => {$(
        $(#[$doc])*
        #[derive(Debug)]
        pub struct $name<T>(PhantomData<T>);

        impl<T: JsonSchema> BodyKind for $name<T> {
            const SPEC: Option<BodySpec> =
                Some(BodySpec { media_type: $media_type, is_required: $is_required, schema: schema_of::<T> });
        }
    )+};
}

body_kinds! {
    RequiredJson: "application/json", required true;
    /// An empty body means the defaults.
    OptionalJson: "application/json", required false;
    /// The merge patch of a document (RFC 7396). It travels untyped, because it can come from a user's file or form.
    MergePatch: "application/json", required true;
    FormFields: "application/x-www-form-urlencoded", required true;
    FileUpload: "application/octet-stream", required true;
}
