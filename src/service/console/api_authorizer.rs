//! Checks the bearer tokens of the API: access tokens, and the tokens with which the console calls it.

use futures::FutureExt as _;
use futures::future::BoxFuture;

use crate::console::ConsoleService;
use crate::request::presenter::Presenter;
use crate::tokens::authenticator::Authenticator;
use crate::{Authorizer, Principal, Result};

/// Every node takes the console's tokens, because writes go to the leader.
#[derive(Debug)]
pub struct ApiAuthorizer {
    pub authenticator: Authenticator,
    pub console: ConsoleService,
}

impl Authorizer for ApiAuthorizer {
    fn authenticate<'a>(
        &'a self,
        bearer: &'a str,
        presenter: &'a Presenter,
    ) -> BoxFuture<'a, Result<Principal>> {
        self.authenticator.authenticate(bearer, presenter)
    }

    fn authorize_admin<'a>(
        &'a self,
        bearer: &'a str,
        presenter: &'a Presenter,
    ) -> BoxFuture<'a, Result<Principal>> {
        async move {
            match Box::pin(self.console.principal_of_token(bearer, presenter.ip)).await? {
                Some(principal) => Ok(principal),
                None => self.authenticator.authorize_admin(bearer, presenter).await,
            }
        }
        .boxed()
    }
}
