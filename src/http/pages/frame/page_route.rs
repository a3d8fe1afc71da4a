//! What the handlers of all pages have around them.

use std::pin::Pin;

use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;

use super::error::tenant_of_error;
use super::repeated_form::answer_once;
use crate::api::oauth2;
use crate::server::router::BoxedHandler;
use crate::server::state::AppState;
use crate::{ApiError, Auth, Surface, Verb};

/// The handler of a page. Its errors name their tenant, for the design of the error page.
#[derive(Clone)]
pub(crate) struct PageHandler {
    handler: BoxedHandler<AppState>,
    /// Whether the same form twice gets the same answer.
    answers_once: bool,
}

impl PageHandler {
    /// A handler that answers each request anew.
    pub(crate) fn plain<H: Handler<T, AppState>, T>(handler: H) -> Self {
        Self { handler: BoxedHandler::new(handler), answers_once: false }
    }
}

impl Handler<(), AppState> for PageHandler {
    type Future = Pin<Box<dyn Future<Output = Response> + Send>>;

    fn call(self, request: Request, state: AppState) -> Self::Future {
        Box::pin(async move {
            let (uri, shared) = (request.uri().clone(), state.clone());
            let Self { handler, answers_once } = self;
            let answer = move |request| handler.call(request, shared);
            let mut response = if answers_once {
                answer_once(&state, request, Box::new(|request| Box::pin(answer(request)))).await
            } else {
                answer(request).await
            };
            if response.extensions().get::<ApiError>().is_some() {
                let params = oauth2::parse_query(uri.query()).unwrap_or_default();
                if let Some(tenant) = tenant_of_error(&state.oauth, uri.path(), &params) {
                    response.extensions_mut().insert(tenant);
                }
            }
            response
        })
    }
}

impl Surface<AppState> {
    /// Adds a page and its form.
    pub(crate) fn form_page<G, P, T, U>(
        self,
        paths: [&'static str; 2],
        [of_page, of_form]: [Auth; 2],
        show: G,
        submit: P,
    ) -> Self
    where
        G: Handler<T, AppState>,
        P: Handler<U, AppState>,
        T: 'static,
        U: 'static,
    {
        let submit = PageHandler { handler: BoxedHandler::new(submit), answers_once: true };
        self.public(Verb::Get, paths, of_page, PageHandler::plain(show)).public(
            Verb::Post,
            paths,
            of_form,
            submit,
        )
    }
}
