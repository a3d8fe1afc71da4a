//! The ways in and out: a login at the tenant's issuer, a console link, the logout.

use std::time::Duration;

use hellojohn_control::Slug;
use hellojohn_crypto::pkce::{CodeChallenge, new_verifier};
use hellojohn_domain::login::return_to::ReturnTo;
use hellojohn_service::{AdminTask, Code, Error};
use serde_json::json;

use super::api::ApiProblem;
use super::visit::{Cookie, Visit, go_to, with_query};
use crate::Shown;

/// How long a login at the issuer may take, a forgotten password included.
const LOGIN_LIFE: Duration = Duration::from_secs(60 * 60);

pub(crate) async fn home(visit: Visit) -> Shown {
    let page = if visit.rights().may(AdminTask::Read) { "overview" } else { "people" };
    match visit.user.as_ref().and_then(|user| user.login.as_ref()) {
        Some(login) => go_to(&format!("/tenants/{}/{page}", login.session.tenant)),
        None => go_to("/cluster"),
    }
}

/// Asks for the tenant, then leads to its issuer.
pub(crate) async fn begin(visit: Visit) -> Shown {
    let (app, typed) = (visit.app(), visit.value("tenant").to_lowercase());
    let tenant =
        Slug::parse(&typed).ok().filter(|slug| app.control_plane.plane().view().tenant(slug).is_some());
    let Some(tenant) = tenant else {
        let problem = (!typed.is_empty()).then(|| ApiProblem::from(Error::new(Code::TenantNotFound)));
        let usual = app.settings.admin.tenants.first().map_or("", Slug::as_str);
        let values =
            json!({"tenant": if typed.is_empty() { usual } else { &typed }, "next": visit.value("next")});
        return visit.show_again("login", values, problem.as_ref());
    };
    // Other tabs may be logging in, too.
    let verifier =
        visit.cookie(Cookie::Login).unwrap_or_else(|| new_verifier(app.rng.as_ref()).expose().to_owned());
    let base = app.public_url_of(&tenant);
    let challenge = CodeChallenge::of(&verifier).text();
    let asked =
        [("challenge", challenge.as_str()), ("next", visit.value("next")), ("fresh", visit.value("fresh"))];
    let issuer = with_query(&format!("{base}/t/{tenant}/login/console"), &asked);
    let mut response = if base == app.settings.server.public_url.as_str() {
        go_to(&issuer)?
    } else {
        // The form's `form-action` cannot list the domains of all tenants, so the browser would refuse a redirect.
        visit.show("login_onward", json!({"onward": issuer}))?
    };
    visit.set_cookie(&mut response, Cookie::Login, &verifier, Some(LOGIN_LIFE));
    Ok(response)
}

/// Takes the answer of the issuer.
pub(crate) async fn finish(visit: Visit) -> Shown {
    if let Ok(tenant) = Slug::parse(visit.value("refused")) {
        let logout = format!("{}/t/{tenant}/oauth2/logout", visit.app().public_url_of(&tenant));
        let problem =
            ApiProblem::from(Error::new(Code::Forbidden).detail("this account has no administrator's role"));
        return visit.show_again("login", json!({"tenant": tenant, "logout": logout}), Some(&problem));
    }
    let [verifier, former] =
        [Cookie::Login, Cookie::Session].map(|cookie| visit.cookie(cookie).unwrap_or_default());
    let cookie = visit.app().console.redeem_code(visit.value("code"), &verifier, &former)?;
    let next = visit.value("next").parse::<ReturnTo>().ok();
    let mut response = go_to(next.as_ref().map_or("/", ReturnTo::as_str))?;
    visit.set_cookie(&mut response, Cookie::Session, cookie.expose(), None);
    visit.set_cookie(&mut response, Cookie::Host, "", Some(Duration::ZERO));
    Ok(response)
}

/// A GET does not use the link up, because chat programs open what is pasted into them.
pub(crate) async fn show_link(visit: Visit) -> Shown {
    visit.show("link", json!({"token": visit.value("token")}))
}

pub(crate) async fn use_link(visit: Visit) -> Shown {
    match visit.app().console.redeem_link(&visit.requester, visit.value("token")).await {
        Ok(cookie) => {
            let mut response = go_to("/cluster")?;
            visit.set_cookie(&mut response, Cookie::Host, cookie.expose(), None);
            Ok(response)
        }
        Err(error) => visit.show_again("link", json!({}), Some(&error.into())),
    }
}

pub(crate) async fn log_out(visit: Visit) -> Shown {
    // The user of a console link may have logged in with an account, too.
    visit.app().console.log_out(&visit.requester, &visit.cookie(Cookie::Session).unwrap_or_default()).await?;
    let mut response = go_to("/login?done=logged_out")?;
    for cookie in [Cookie::Session, Cookie::Host] {
        visit.set_cookie(&mut response, cookie, "", Some(Duration::ZERO));
    }
    Ok(response)
}
