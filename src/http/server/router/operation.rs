//! Binds handlers to operations. A handler whose body or response is not the declared one does not compile.

use std::marker::PhantomData;

use axum::Json;
use axum::extract::Request;
use axum::handler::Handler;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use hellojohn_api::request::{FileUpload, FormFields, MergePatch, NoBody, OptionalJson, RequiredJson};
use hellojohn_api::{Operation, OperationSpec};
use hellojohn_service::oauth::Params;
use serde::Serialize;
use serde_json::{Map, Value};

use super::list_filters::refuse_unknown_filters;
use super::{BoxedHandler, Surface};
use crate::RouteSpec;
use crate::server::extract::{Extracted, JsonBody, OptionalJsonBody};

impl<S: Clone + Send + Sync + 'static> Surface<S> {
    /// Serves an operation of the contract.
    #[must_use]
    pub(crate) fn serve<O, H, T, A>(self, _: O, handler: H) -> Self
    where
        O: Operation,
        H: Handler<T, S> + HandlesOperation<O, A>,
    {
        self.serve_boxed(O::SPEC, BoxedHandler::new(handler))
    }

    fn serve_boxed(mut self, operation: &'static OperationSpec, handler: BoxedHandler<S>) -> Self {
        let mut spec = RouteSpec::new(operation.verb, operation.path, operation.plane, operation.guard);
        if !operation.gives.is_empty() {
            spec.credentials.gives = operation.gives;
        }
        self.routes.push((spec, refuse_unknown_filters(operation, handler)));
        self
    }
}

/// A function with the arguments `A`, whose last one reads the body of `O`, and which returns the response of `O`.
pub(crate) trait HandlesOperation<O, A> {}

impl<O: Operation<Request = NoBody>, F, R> HandlesOperation<O, ()> for F
where
    F: FnOnce() -> R,
    R: Future<Output: RespondsWith<O::Response>>,
{
}

macro_rules! handlers {
    () => {};
    ($last:ident $($other:ident)*) => {
        impl<O: Operation, F, R, $($other,)* $last> HandlesOperation<O, ($($other,)* $last,)> for F
        where
            F: FnOnce($($other,)* $last) -> R,
            R: Future<Output: RespondsWith<O::Response>>,
            $last: ReadsBody<O::Request>,
        {
        }
        handlers!($($other)*);
    };
}
handlers!(A1 A2 A3 A4 A5 A6 A7 A8 A9);

/// An extractor for this kind of body.
pub(crate) trait ReadsBody<Kind> {}

impl<Any> ReadsBody<NoBody> for Any {}
impl<T> ReadsBody<RequiredJson<T>> for JsonBody<T> {}
impl<T> ReadsBody<OptionalJson<T>> for OptionalJsonBody<T> {}
impl<T> ReadsBody<MergePatch<T>> for JsonBody<Map<String, Value>> {}
impl<T> ReadsBody<FormFields<T>> for Extracted<Params> {}
impl<T> ReadsBody<FileUpload<T>> for Request {}

/// A response whose JSON body, if it has one, is a `T`.
pub(crate) trait RespondsWith<T> {}

impl RespondsWith<()> for StatusCode {}
impl RespondsWith<()> for Response {}
impl<T> RespondsWith<T> for Json<T> {}
impl<T> RespondsWith<T> for TypedResponse<T> {}
impl<T, Parts, R: RespondsWith<T>> RespondsWith<T> for (Parts, R) {}
impl<T, R: RespondsWith<T>, E> RespondsWith<T> for Result<R, E> {}

/// For a handler that has several statuses, or sets headers.
#[derive(Debug)]
pub(crate) struct TypedResponse<T>(Response, PhantomData<fn() -> T>);

impl<T> TypedResponse<T> {
    pub(crate) fn json(status: StatusCode, body: &T) -> Self
    where
        T: Serialize,
    {
        Self::other((status, Json(body)))
    }

    /// A response without a `T`, such as a redirect, or with one that was rendered before.
    pub(crate) fn other(response: impl IntoResponse) -> Self {
        Self(response.into_response(), PhantomData)
    }

    pub(crate) fn headers_mut(&mut self) -> &mut HeaderMap {
        self.0.headers_mut()
    }
}

impl<T> IntoResponse for TypedResponse<T> {
    fn into_response(self) -> Response {
        self.0
    }
}
