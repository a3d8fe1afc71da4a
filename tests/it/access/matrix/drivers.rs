//! Which part of the matrix presents each credential at each route and gRPC method.

use std::sync::LazyLock;

use hellojohn_http::Credential::{
    AccessToken, ApiKey, ClientProof, ConsoleLink, DeviceCode, IdToken, MailedToken, MfaToken, OneTimeCode,
    Passkey, Password, ProviderResponse, RecoveryLink, RefreshCookie, RefreshToken, SecondFactor,
    SessionCookie, SiteCookie,
};
use hellojohn_http::{Auth, Credential, CredentialFlow, RouteSpec};
use hellojohn_service::access::AccessPoint;

use self::RouteDriver::{EndsAccess, NoUser, Point, Row, StartsNoSession};
use super::route_rows::RouteRow;
use crate::access::ADA;
use crate::world::{ISSUER, World};

/// Routes share a driver only if the same code checks their credential.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RouteDriver {
    /// The row of an access point, which runs with every login method.
    Point(AccessPoint),
    /// A row that runs with the password alone.
    Row(RouteRow),
    /// No row: the credential belongs to a client, a company or the host.
    NoUser,
    /// No row: a refused user may still log out. The route must give nothing.
    EndsAccess,
    /// No row: the route shows a form, sends a code or confirms an email address. It must give nothing.
    StartsNoSession,
}

const SITE_ENDPOINT: &str = "GET /oauth2/site/{client_id}/{scheme}/{host}/{endpoint}";

/// A line also stands for its route below `/t/{slug}`.
const DRIVERS: &[(&str, &[Credential], RouteDriver)] = &[
    ("POST /login", &[Password, Passkey], Point(AccessPoint::BrowserLogin)),
    ("POST /code", &[MailedToken], Point(AccessPoint::BrowserLogin)),
    ("POST /saml/providers/{provider}/acs", &[ProviderResponse], Point(AccessPoint::BrowserLogin)),
    ("GET /v1/auth/social/{provider}/callback", &[ProviderResponse], Point(AccessPoint::BrowserLogin)),
    ("GET /v1/auth/social/{provider}/callback", &[SessionCookie], Point(AccessPoint::AccountPages)),
    ("POST /v1/auth/login", &[Password], Point(AccessPoint::TokenLogin)),
    ("POST /oauth2/token", &[Password], Point(AccessPoint::TokenLogin)),
    ("POST /v1/auth/social/exchange", &[OneTimeCode], Point(AccessPoint::TokenLogin)),
    // In `native_rows`.
    ("POST /v1/auth/social/{provider}/token", &[ProviderResponse], Point(AccessPoint::TokenLogin)),
    ("GET /oauth2/authorize", &[SessionCookie], Point(AccessPoint::Authorize)),
    ("POST /oauth2/authorize", &[SessionCookie], Point(AccessPoint::Authorize)),
    ("GET /consent", &[SessionCookie], Point(AccessPoint::Authorize)),
    // `impersonation_rows` has the reasons to refuse the cookie that it gives.
    ("GET /impersonate", &[SessionCookie], Point(AccessPoint::AccountPages)),
    ("POST /oauth2/token", &[OneTimeCode, DeviceCode], Point(AccessPoint::CodeExchange)),
    ("POST /oauth2/token", &[RefreshToken], Point(AccessPoint::Refresh)),
    ("POST /oauth2/token", &[AccessToken], Point(AccessPoint::TokenExchange)),
    ("GET /userinfo", &[AccessToken], Point(AccessPoint::Userinfo)),
    ("POST /userinfo", &[AccessToken], Point(AccessPoint::Userinfo)),
    ("POST /oauth2/introspect", &[AccessToken, RefreshToken, ApiKey], Point(AccessPoint::Introspection)),
    ("GET /saml/continue", &[SessionCookie], Point(AccessPoint::Saml)),
    ("GET /oauth2/proxy/{client_id}", &[SiteCookie, AccessToken, ApiKey], Point(AccessPoint::ForwardAuth)),
    ("GET /oauth2/proxy/{client_id}", &[OneTimeCode], Point(AccessPoint::CodeExchange)),
    ("GET /oauth2/proxy/{client_id}/", &[SiteCookie, AccessToken, ApiKey], Point(AccessPoint::ForwardAuth)),
    ("GET /oauth2/proxy/{client_id}/", &[OneTimeCode], Point(AccessPoint::CodeExchange)),
    (
        "GET /oauth2/proxy/{client_id}/{*path}",
        &[SiteCookie, AccessToken, ApiKey],
        Point(AccessPoint::ForwardAuth),
    ),
    ("GET /oauth2/proxy/{client_id}/{*path}", &[OneTimeCode], Point(AccessPoint::CodeExchange)),
    (SITE_ENDPOINT, &[SiteCookie, AccessToken, ApiKey], Point(AccessPoint::ForwardAuth)),
    (SITE_ENDPOINT, &[OneTimeCode], Point(AccessPoint::CodeExchange)),
    ("GET /login/console", &[SessionCookie], Point(AccessPoint::Console)),
    ("console GET /callback", &[OneTimeCode], Point(AccessPoint::Console)),
    ("gRPC /auth.IdentityService/VerifyToken", &[AccessToken], Row(RouteRow::Grpc)),
    ("gRPC /auth.IdentityService/VerifyToken", &[ApiKey], Row(RouteRow::GrpcApiKey)),
    ("POST /v1/me/keys", &[AccessToken], Row(RouteRow::NewKeyApi)),
    // Both ask `begin_fresh` and `decide_key`.
    ("POST /v1/me/organizations/{organization}/keys", &[AccessToken], Row(RouteRow::NewKeyApi)),
    ("POST /v1/admin/organizations/{organization}/keys", &[AccessToken], Point(AccessPoint::AdminApi)),
    ("POST /account/keys", &[SessionCookie], Row(RouteRow::NewKeyPage)),
    ("GET /v1/me/events", &[AccessToken], Row(RouteRow::WebSocket)),
    ("POST /v1/auth/verify-email/start", &[AccessToken], Row(RouteRow::ConfirmationMail)),
    ("GET /oauth2/authorize", &[AccessToken], Row(RouteRow::BearerSession)),
    ("POST /oauth2/authorize", &[AccessToken], Row(RouteRow::BearerSession)),
    ("POST /consent", &[SessionCookie], Row(RouteRow::Consent)),
    ("POST /v1/auth/refresh", &[RefreshToken], Row(RouteRow::RefreshByBody)),
    ("POST /v1/auth/refresh", &[RefreshCookie], Row(RouteRow::RefreshByCookie)),
    ("POST /v1/me/password", &[AccessToken], Row(RouteRow::PasswordApi)),
    ("POST /account/password", &[SessionCookie, Password], Row(RouteRow::PasswordPage)),
    ("POST /v1/session/login", &[Password], Row(RouteRow::SessionApi)),
    ("POST /v1/mfa/totp/challenge", &[MfaToken, MailedToken], Row(RouteRow::MfaApi)),
    ("POST /mfa", &[MfaToken, MailedToken], Row(RouteRow::MfaPage)),
    ("POST /mfa", &[RecoveryLink], Row(RouteRow::RecoveryLink)),
    ("POST /v1/auth/new-password", &[MfaToken], Row(RouteRow::DemandedPasswordApi)),
    ("POST /password", &[MfaToken], Row(RouteRow::DemandedPasswordPage)),
    ("POST /v1/auth/terms", &[MfaToken], Row(RouteRow::TermsApi)),
    ("POST /terms", &[MfaToken], Row(RouteRow::TermsPage)),
    ("POST /v1/auth/reset", &[MailedToken], Row(RouteRow::ResetApi)),
    ("POST /reset", &[MailedToken], Row(RouteRow::ResetPage)),
    ("POST /reset", &[Passkey], Row(RouteRow::InvitationPasskey)),
    ("POST /v1/auth/code", &[MailedToken], Row(RouteRow::MailCodeApi)),
    ("POST /v1/auth/passkey", &[Passkey], Row(RouteRow::PasskeyApi)),
    ("POST /v1/mfa/totp/challenge", &[Passkey], Row(RouteRow::SecondPasskeyApi)),
    ("POST /v1/mfa/setup", &[MfaToken], Row(RouteRow::MfaSetupApi)),
    ("POST /v1/auth/register", &[Password], Row(RouteRow::RegisterApi)),
    ("POST /register", &[Password], Row(RouteRow::RegisterPage)),
    // Every login passes its second factor to `complete_login`.
    ("POST /v1/mfa/totp/challenge", &[SecondFactor], Row(RouteRow::MfaApi)),
    ("POST /v1/auth/login", &[SecondFactor], Row(RouteRow::MfaApi)),
    ("POST /v1/auth/code", &[SecondFactor], Row(RouteRow::MfaApi)),
    ("POST /v1/auth/social/exchange", &[SecondFactor], Row(RouteRow::MfaApi)),
    ("POST /v1/auth/social/{provider}/token", &[SecondFactor], Row(RouteRow::MfaApi)),
    ("POST /mfa", &[SecondFactor], Row(RouteRow::MfaPage)),
    ("POST /login", &[SecondFactor], Row(RouteRow::MfaPage)),
    ("POST /code", &[SecondFactor], Row(RouteRow::MfaPage)),
    ("POST /reset", &[SecondFactor], Row(RouteRow::MfaPage)),
    ("POST /v1/session/login", &[SecondFactor], Row(RouteRow::MfaPage)),
    ("GET /v1/auth/social/{provider}/callback", &[SecondFactor], Row(RouteRow::MfaPage)),
    // `every_grant_is_in_the_access_matrix` has the reasons to refuse a client.
    ("POST /oauth2/token", &[ClientProof], NoUser),
    // `organizations::keys` has the reasons to refuse an organization's key.
    ("POST /oauth2/token", &[ApiKey], NoUser),
    ("POST /oauth2/device_authorization", &[ClientProof], NoUser),
    ("POST /oauth2/par", &[ClientProof], NoUser),
    ("POST /oauth2/introspect", &[ClientProof], NoUser),
    ("POST /v1/auth/login", &[ClientProof], NoUser),
    ("POST /v1/auth/register", &[ClientProof], NoUser),
    ("POST /v1/auth/code/start", &[ClientProof], NoUser),
    ("POST /v1/auth/forgot", &[ClientProof], NoUser),
    ("POST /v1/auth/verify-email/start", &[ClientProof], NoUser),
    ("POST /v1/auth/code", &[ClientProof], NoUser),
    ("POST /v1/auth/passkey/start", &[ClientProof], NoUser),
    ("POST /v1/auth/passkey", &[ClientProof], NoUser),
    ("POST /v1/auth/social/{provider}/token", &[ClientProof], NoUser),
    ("POST /v1/auth/reset", &[ClientProof], NoUser),
    ("gRPC /auth.IdentityService/VerifyToken", &[ClientProof], NoUser),
    ("gRPC /auth.IdentityService/GetUserPermissions", &[ClientProof], NoUser),
    ("console POST /link", &[ConsoleLink], NoUser),
    ("POST /oauth2/revoke", &[ClientProof, AccessToken, RefreshToken], EndsAccess),
    ("POST /v1/auth/logout", &[AccessToken, RefreshToken, RefreshCookie], EndsAccess),
    ("POST /v1/session/logout", &[SessionCookie], EndsAccess),
    ("GET /oauth2/logout", &[SessionCookie, IdToken], EndsAccess),
    ("POST /oauth2/logout", &[SessionCookie, IdToken, ClientProof, RefreshToken], EndsAccess),
    ("GET /login", &[SessionCookie], StartsNoSession),
    ("GET /code", &[SessionCookie], StartsNoSession),
    ("GET /register", &[SessionCookie], StartsNoSession),
    ("GET /mfa", &[MfaToken, SessionCookie], StartsNoSession),
    ("GET /recover", &[RecoveryLink], StartsNoSession),
    ("GET /password", &[MfaToken], StartsNoSession),
    ("GET /terms", &[MfaToken], StartsNoSession),
    ("POST /v1/mfa/sms/send", &[MfaToken], StartsNoSession),
    ("POST /v1/mfa/passkey/start", &[MfaToken], StartsNoSession),
    ("POST /v1/mfa/setup/start", &[MfaToken], StartsNoSession),
    ("GET /join", &[MailedToken], StartsNoSession),
    // It ends in the login by a mailed code. `organizations::owners` has the reasons to refuse the link.
    ("POST /join", &[MailedToken], Point(AccessPoint::BrowserLogin)),
    ("GET /join", &[SessionCookie], Point(AccessPoint::AccountPages)),
    ("POST /join", &[SessionCookie], Point(AccessPoint::AccountPages)),
    ("GET /reset", &[MailedToken, SessionCookie], StartsNoSession),
    ("GET /verify-email", &[MailedToken], StartsNoSession),
    ("POST /verify-email", &[MailedToken], StartsNoSession),
    ("GET /v1/auth/verify-email", &[MailedToken], StartsNoSession),
];

/// One credential at one route.
pub(super) struct DrivenRoute {
    pub(super) name: String,
    pub(super) takes: Credential,
    pub(super) gives: &'static [Credential],
    pub(super) driver: RouteDriver,
}

/// Every credential at every route of every listener. Panics if one has no driver.
pub(super) static DRIVEN: LazyLock<Vec<DrivenRoute>> = LazyLock::new(|| {
    let (mut driven, mut faults) = (Vec::new(), Vec::new());
    for (name, CredentialFlow { takes, gives }, shared) in declared_routes() {
        if takes.is_empty() && !gives.is_empty() {
            faults.push(format!("{name} gives {gives:?} and takes nothing"));
        }
        for &takes in takes {
            let line = DRIVERS.iter().find(|(route, listed, _)| *route == name && listed.contains(&takes));
            match line.map(|(_, _, driver)| *driver).or(shared) {
                None => faults.push(format!("{name} has no driver for {takes:?}")),
                Some(EndsAccess | StartsNoSession) if !gives.is_empty() => {
                    faults.push(format!("{name} gives {gives:?}, so it needs a row"));
                }
                Some(driver) => driven.push(DrivenRoute { name: name.clone(), takes, gives, driver }),
            }
        }
    }
    for &(name, listed, _) in DRIVERS {
        for takes in listed {
            if !driven.iter().any(|route| route.name == name && route.takes == *takes) {
                faults.push(format!("the driver of {name} for {takes:?} is unused"));
            }
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    driven
});

/// The name, the credentials and the shared driver of each route.
fn declared_routes() -> Vec<(String, CredentialFlow, Option<RouteDriver>)> {
    let mut routes = Vec::new();
    let describe = |listener: &str, route: &RouteSpec| {
        (format!("{listener}{route}").replace("/t/{slug}/", "/"), route.credentials, shared_driver(route))
    };
    routes.extend(hellojohn::boot::surface().routes().map(|route| describe("", route)));
    routes.extend(hellojohn_console::surface().routes().map(|route| describe("console ", route)));
    routes.extend(
        hellojohn_http::api::health::metrics_surface().routes().map(|route| describe("metrics ", route)),
    );
    routes.extend(hellojohn_http::grpc::ROUTES.map(|(path, flow)| (format!("gRPC {path}"), flow, None)));
    routes
}

/// The driver of the route's guard. A route that gives a credential needs its own.
fn shared_driver(route: &RouteSpec) -> Option<RouteDriver> {
    let driver = match route.auth {
        Auth::User | Auth::Owner | Auth::Member => Point(AccessPoint::AccountApi),
        Auth::Admin | Auth::TenantAdmin(_) => Point(AccessPoint::AdminApi),
        Auth::Console => Point(AccessPoint::Console),
        Auth::ScimSource | Auth::SetupLink => NoUser,
        Auth::Public(flow) if is_account_page(route) && flow.takes == [SessionCookie] => {
            Point(AccessPoint::AccountPages)
        }
        Auth::Public(_) => return None,
    };
    route.credentials.gives.is_empty().then_some(driver)
}

fn is_account_page(route: &RouteSpec) -> bool {
    route.path.trim_start_matches("/t/{slug}").starts_with("/account")
}

/// The access points that the routes lead to, in the order of their enum.
pub(super) fn driven_points() -> Vec<AccessPoint> {
    let mut points = Vec::new();
    for route in DRIVEN.iter() {
        if let Point(point) = route.driver {
            points.push(point);
        }
    }
    points.sort_by_key(|point| *point as usize);
    points.dedup();
    points
}

/// These pages share a driver, but each handler must ask for the session itself.
#[tokio::test]
async fn every_account_page_sends_a_refused_user_to_the_login() {
    let world = World::new().await;
    world.make_user(ADA, true).await;
    let (mut browser, mut wrong) = (world.visitor(), Vec::new());
    browser.sit(ADA).await;
    world.sql("UPDATE users SET status = 'disabled'").await;
    for route in hellojohn::boot::surface().routes().filter(|route| is_account_page(route)) {
        let url = format!("{ISSUER}{}", route.path.replace("{slug}", "acme"));
        let page = if route.verb.mutates() {
            browser.post(&url.parse().unwrap(), &[], &[]).await
        } else {
            browser.open(&url).await
        };
        if !page.answer.header("location").unwrap_or_default().contains("login") {
            wrong.push(format!("{route}: {}", page.answer.status));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    drop(browser);
    world.end().await;
}
