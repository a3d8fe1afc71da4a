//! The declaration of an operation.

use crate::parameter::{LIMIT, Parameter};
use crate::request::{BodyKind, BodySpec};
use crate::response::ResponseSpec;
use crate::schema::SchemaFn;
use crate::{Auth, Code, Credential, Plane, Verb};

/// An operation of the API, as `operations!` declares it.
pub trait Operation {
    const SPEC: &'static OperationSpec;
    /// Its own query parameters.
    type Query;
    type Request: BodyKind;
    /// The JSON body of its usual response; `()` if there is none.
    type Response;
}

/// An operation as data.
#[derive(Debug)]
pub struct OperationSpec {
    pub(crate) name: &'static str,
    pub(crate) doc: &'static str,
    pub(crate) tag: &'static str,
    pub verb: Verb,
    /// A pattern, such as `/v1/admin/tenants/{slug}`.
    pub path: &'static str,
    pub plane: Plane,
    pub guard: Auth,
    /// The credentials that an operation behind a guard gives.
    pub gives: &'static [Credential],
    pub(crate) takes_optional_token: bool,
    /// Whether a browser gets its errors as pages.
    pub(crate) has_error_pages: bool,
    pub(crate) parameters: &'static [Parameter],
    pub(crate) query: SchemaFn,
    pub(crate) request: Option<BodySpec>,
    pub(crate) example: &'static str,
    pub(crate) response: SchemaFn,
    pub(crate) statuses: &'static [(u16, ResponseSpec)],
    pub(crate) codes: &'static [Code],
}

impl OperationSpec {
    /// Whether only the leader can do it.
    pub fn is_gated(&self) -> bool {
        self.plane == Plane::Control && self.verb.mutates()
    }

    /// Whether it lists items for an administrator or a user. One released list has another kind of name.
    pub fn is_list(&self) -> bool {
        let is_named_so = self.name.starts_with("List") || self.name == "GetSourceActivity";
        (is_named_so || self.takes(&LIMIT)) && !matches!(self.guard, Auth::Public(_))
    }

    pub fn takes(&self, parameter: &Parameter) -> bool {
        self.parameters.iter().any(|own| own.name == parameter.name)
    }
}

/// Declares the operations of an area. `operations/groups.rs` is an example.
///
/// The first paragraph of the doc comment is the summary, and the name gives the `operationId`. Each segment in braces has
/// its [`Parameter`] in the parentheses. `parameters` lists those that many operations share; `query` is a struct with the others.
macro_rules! operations {
    ($(
        $(#[doc = $doc:literal])+
        $name:ident($($segment:ident: $segment_parameter:expr),*) = $verb:ident $path:literal {
            tag: $tag:literal,
            plane: $plane:ident,
            guard: $guard:expr,
            $(gives: [$($gives:ident),+],)?
            $(takes_optional_token: $optional_token:literal,)?
            $(has_error_pages: $error_pages:literal,)?
            $(parameters: [$($parameter:expr),+ $(,)?],)?
            $(query: $query:ty,)?
            $(request: $request:ty,)?
            $(example: $example:literal,)?
            $(response: $response:ty,)?
            statuses: [$($status:literal: $status_spec:expr),+ $(,)?],
            $(codes: [$($code:ident),+ $(,)?],)?
        }
    )*) => {
        $(
            $(#[doc = $doc])+
            #[derive(Debug, Clone, Copy)]
            pub struct $name;

            impl $name {
                pub fn call($($segment: &(impl std::fmt::Display + ?Sized)),*) -> $crate::ApiCall<Self> {
                    $crate::ApiCall::new(&[$(&$segment),*])
                }
            }

            impl $crate::Operation for $name {
                type Query = $crate::operation::operations!(@type $($query,)? (),);
                type Request = $crate::operation::operations!(@type $($request,)? $crate::request::NoBody,);
                type Response = $crate::operation::operations!(@type $($response,)? (),);
                const SPEC: &'static $crate::OperationSpec = {
                    // A static, so that only this crate compiles the schemas.
                    static SPEC: $crate::OperationSpec = $crate::OperationSpec {
                        name: stringify!($name),
                        doc: concat!($($doc, "\n"),+),
                        tag: $tag,
                        verb: $crate::Verb::$verb,
                        path: $path,
                        plane: $crate::Plane::$plane,
                        guard: $guard,
                        gives: &[$($($crate::Credential::$gives),+)?],
                        takes_optional_token: false $(|| $optional_token)?,
                        has_error_pages: false $(|| $error_pages)?,
                        parameters: &[$($segment_parameter,)* $($($parameter),+)?],
                        query: <<$name as $crate::Operation>::Query as schemars::JsonSchema>::json_schema,
                        request: <<$name as $crate::Operation>::Request as $crate::request::BodyKind>::SPEC,
                        example: concat!($($example)?),
                        response: $crate::schema::schema_of::<<$name as $crate::Operation>::Response>,
                        statuses: &[$(($status, $status_spec)),+],
                        codes: &[$($($crate::Code::$code),+)?],
                    };
                    &SPEC
                };
            }
        )*

        pub(crate) const OPERATIONS: &[&$crate::OperationSpec] = &[$(<$name as $crate::Operation>::SPEC),*];
    };
    (@type $first:ty, $($default:ty,)?) => { $first };
}
pub(crate) use operations;
