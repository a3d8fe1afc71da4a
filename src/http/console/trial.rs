//! "Try it": a real login to an application, which returns to the console and shows what the tokens say.

use std::time::Duration;

use hellojohn_control::ClientId;
use hellojohn_crypto::pkce::new_verifier;
use hellojohn_service::explain::DecodedJwt;
use hellojohn_service::oauth::{ClientTrial, TrialStart};
use hellojohn_service::tokens::TokenSet;
use hellojohn_service::{Code, Error};
use serde_json::json;

use super::Shown;
use super::api::{ApiProblem, segment};
use super::visit::{Cookie, Visit, go_to};

/// How long the login may take.
const LIFE: Duration = Duration::from_secs(60 * 60);

/// Begins a trial, and takes the answer of the issuer at the same address.
pub(super) async fn try_it(visit: Visit) -> Shown {
    let (app, here) = (visit.app(), visit.tenant_page(&format!("/applications/{}/try", segment(&visit.id))));
    let client_id = ClientId::parse(&visit.id).map_err(|_| Error::new(Code::ClientNotFound))?;
    // Other tabs may be in a trial, too.
    let verifier =
        visit.cookie(Cookie::Trial).unwrap_or_else(|| new_verifier(app.rng.as_ref()).expose().to_owned());
    let trial = ClientTrial {
        rights: visit.rights(),
        tenant: &visit.tenant()?,
        client_id: &client_id,
        return_address: &format!("{}{here}", app.settings.console.public_url.as_deref().unwrap_or_default()),
        verifier: &verifier,
    };
    let tokens = match (visit.value("state"), visit.value("error")) {
        ("", _) => match app.oauth.begin_trial(&trial)? {
            TrialStart::Tokens(tokens) => Ok(tokens),
            TrialStart::LogIn(path) => {
                let mut response = go_to(&format!("{}{path}", app.settings.server.public_url))?;
                visit.set_cookie(&mut response, Cookie::Trial, &verifier, Some(LIFE));
                return Ok(response);
            }
        },
        (state, "") => app.oauth.finish_trial(&trial, &visit.requester, state, visit.value("code")).await,
        // Anybody can make a link with an error, so its text is shown only in the browser that began the trial.
        (state, error) => app.oauth.check_trial(&trial, state).and_then(|()| {
            Err(Error::new(Code::AccessDenied)
                .detail(format!("{error}: {}", visit.value("error_description"))))
        }),
    };
    match tokens {
        Ok(tokens) => show(&visit, &tokens),
        Err(error) => visit.show_again("trial", json!({}), Some(&ApiProblem::from(error))),
    }
}

/// Shows the claims, and never the tokens.
fn show(visit: &Visit, tokens: &TokenSet) -> Shown {
    let claims =
        |token: &str| DecodedJwt::of(token).map(|decoded| decoded.explained(visit.requester.language));
    let values = json!({
        "id_token": tokens.id.as_ref().and_then(|token| claims(token.expose())),
        "access_token": claims(tokens.access.token.expose()),
        "refreshes": tokens.refresh.is_some(),
    });
    visit.show("trial", values)
}
