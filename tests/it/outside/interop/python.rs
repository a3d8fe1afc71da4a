//! Libraries for Python.

use serde_json::json;

use super::fixture::{RelyingPartyFixture, key, key_client, site};
use super::runtimes::ProgramRuntime;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn authlib() {
    let Some(python) = ProgramRuntime::python().await else { return };
    let stage = RelyingPartyFixture::start().await;
    for (method, alg) in
        [("none", "EdDSA"), ("client_secret_basic", "ES256"), ("client_secret_post", "EdDSA")]
    {
        let settings = json!({
            "client_type": if method == "none" { "public" } else { "confidential" },
            "token_endpoint_auth_method": method,
            "id_token_signed_response_alg": alg,
        });
        let client = stage.client(&format!("web-{method}"), settings).await;
        let mut program = python.program("authlib_requests.py");
        program.env("AUTH_METHOD", method).env("ALG", alg);
        stage.run(program, &client).await;
    }
}

/// The program was written for the first release and accepts EdDSA only. The others run with the newer defaults.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pyjwt() {
    let Some(python) = ProgramRuntime::python().await else { return };
    let stage = RelyingPartyFixture::start_strict().await;
    let (public, private) = key();
    let mut program = python.program("pyjwt_by_hand.py");
    program.env("PRIVATE_JWK", private.to_string());
    stage.run(program, &stage.client("key", key_client(&public)).await).await;
}

/// This library does not support EdDSA.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mozilla_django_oidc() {
    let Some(python) = ProgramRuntime::python().await else { return };
    let stage = RelyingPartyFixture::start().await;
    for method in ["client_secret_basic", "client_secret_post"] {
        let site = site();
        let settings = json!({
            "client_type": "confidential",
            "token_endpoint_auth_method": method,
            "id_token_signed_response_alg": "RS256",
            "redirect_uris": [format!("{site}/oidc/callback/")],
            "post_logout_redirect_uris": [format!("{site}/")],
        });
        let client = stage.client(&format!("django-{method}"), settings).await;
        let mut program = python.program("mozilla_django_oidc_site.py");
        program.env("AUTH_METHOD", method).env("SITE", site);
        stage.run(program, &client).await;
    }
}
