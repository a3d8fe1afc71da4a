//! Refuses a misspelt filter of an administrator's list. Ignoring it would list everything, and a script would act on the wrong item.
//!
//! A parameter that resembles no filter stays ignored, because programs add their own, for example against caches.

use std::sync::{Arc, OnceLock};

use axum::extract::{Request, State};
use hellojohn_api::json::is_spelling_of;
use hellojohn_api::parameter::LIMIT;
use hellojohn_api::{OperationSpec, openapi};
use hellojohn_domain::suggest::nearest;
use hellojohn_service::{Code, Error};

use super::BoxedHandler;
use crate::ApiResult;

pub(super) fn refuse_misspelt_filters<S: Clone + Send + Sync + 'static>(
    operation: &'static OperationSpec,
    handler: BoxedHandler<S>,
) -> BoxedHandler<S> {
    if !operation.guard.administers() || !operation.takes(&LIMIT) {
        return handler;
    }
    let known = Arc::new(OnceLock::new());
    BoxedHandler::new(move |State(state): State<S>, request: Request| async move {
        check(
            request.uri().query().unwrap_or_default(),
            known.get_or_init(|| openapi::query_names(operation)),
        )?;
        ApiResult::Ok(handler.answer(request, state).await)
    })
}

fn check(query: &str, known: &[String]) -> Result<(), Error> {
    for (name, _) in url::form_urlencoded::parse(query.as_bytes()) {
        if known.iter().any(|filter| is_spelling_of(&name, filter)) {
            continue;
        }
        if let Some(meant) = nearest(&name, known.iter().map(String::as_str), (name.len() / 4).min(2)) {
            let detail = format!("this list has no filter `{name}`; did you mean `{meant}`?");
            return Err(Error::bad_input(Code::InvalidParameter, detail));
        }
    }
    Ok(())
}
