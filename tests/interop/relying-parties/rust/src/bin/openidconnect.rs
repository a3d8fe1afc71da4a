//! The crate openidconnect, as its documentation shows it: <https://docs.rs/openidconnect>

use std::env::var;
use std::error::Error;
use std::io::stdin;

use openidconnect::core::{CoreAuthPrompt, CoreAuthenticationFlow, CoreClient, CoreUserInfoClaims};
use openidconnect::reqwest::{self, Url};
use openidconnect::{
    AccessToken, AccessTokenHash, AuthorizationCode, ClientId, ClientSecret, CsrfToken, IssuerUrl,
    LogoutRequest, Nonce, OAuth2TokenResponse, PkceCodeChallenge, PostLogoutRedirectUrl,
    ProviderMetadataWithLogout, RedirectUrl, RefreshToken, Scope, SubjectIdentifier, TokenResponse,
};

/// The person in front of the browser, played by the test: it goes where it is told, and says where that ended.
fn visit(url: &Url) -> Result<Url, Box<dyn Error>> {
    println!("visit {url}");
    let mut arrived = String::new();
    stdin().read_line(&mut arrived)?;
    Ok(Url::parse(arrived.trim())?)
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let http = reqwest::ClientBuilder::new().redirect(reqwest::redirect::Policy::none()).build()?;
    let metadata = ProviderMetadataWithLogout::discover_async(IssuerUrl::new(var("ISSUER")?)?, &http).await?;
    let end_session = metadata.additional_metadata().end_session_endpoint.clone().ok_or("no logout")?;
    let secret = var("CLIENT_SECRET").ok().map(ClientSecret::new);
    let client = CoreClient::from_provider_metadata(metadata, ClientId::new(var("CLIENT_ID")?), secret)
        .set_redirect_uri(RedirectUrl::new(var("REDIRECT_URI")?)?);

    let authorize = async |silently: bool| {
        let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let flow = CoreAuthenticationFlow::AuthorizationCode;
        let mut request = client
            .authorize_url(flow, CsrfToken::new_random, Nonce::new_random)
            .set_pkce_challenge(challenge);
        for scope in var("SCOPE")?.split(' ').filter(|scope| *scope != "openid") {
            request = request.add_scope(Scope::new(scope.to_owned()));
        }
        if silently {
            request = request.add_prompt(CoreAuthPrompt::None);
        }
        let (url, state, nonce) = request.url();
        let arrived = visit(&url)?;
        let answer =
            |name| arrived.query_pairs().find(|(key, _)| key == name).map(|(_, value)| value.into_owned());
        assert_eq!(answer("state").as_ref(), Some(state.secret()), "{arrived}");
        let code = AuthorizationCode::new(answer("code").ok_or_else(|| answer("error").unwrap_or_default())?);
        let tokens = client.exchange_code(code)?.set_pkce_verifier(verifier).request_async(&http).await?;

        let id_token = tokens.id_token().ok_or("no ID token")?;
        let checks = client.id_token_verifier();
        let claims = id_token.claims(&checks, &nonce)?;
        let (alg, key) = (id_token.signing_alg()?, id_token.signing_key(&checks)?);
        let hash = AccessTokenHash::from_token(tokens.access_token(), alg, key)?;
        assert_eq!(claims.access_token_hash(), Some(&hash));
        let email = claims.email().map(|email| email.as_str().to_owned());
        let refresh_token = tokens.refresh_token().ok_or("no refresh token")?.clone();
        Ok::<_, Box<dyn Error>>((
            claims.subject().clone(),
            email,
            tokens.access_token().clone(),
            refresh_token,
            id_token.clone(),
        ))
    };
    let person = async |token: &AccessToken, subject: &SubjectIdentifier| {
        let request = client.user_info(token.clone(), Some(subject.clone()))?;
        let claims: CoreUserInfoClaims = request.request_async(&http).await?;
        Ok::<_, Box<dyn Error>>(claims.email().map(|email| email.as_str().to_owned()))
    };
    let refresh = async |token: &RefreshToken| {
        client.exchange_refresh_token(token)?.request_async(&http).await.map_err(Box::<dyn Error>::from)
    };

    let (subject, email, access_token, refresh_token, _) = authorize(false).await?;
    assert_eq!(email, Some(var("EMAIL")?));
    assert_eq!(person(&access_token, &subject).await?, email);

    let refreshed = refresh(&refresh_token).await?;
    assert_ne!(refreshed.refresh_token().map(RefreshToken::secret), Some(refresh_token.secret()));
    assert_eq!(person(refreshed.access_token(), &subject).await?, email);

    let (again, .., id_token) = authorize(true).await?;
    assert_eq!(again, subject);

    let after = var("AFTER_LOGOUT")?;
    let leave = LogoutRequest::from(end_session).set_id_token_hint(&id_token);
    let leave = leave.set_post_logout_redirect_uri(PostLogoutRedirectUrl::new(after.clone())?);
    assert_eq!(visit(&leave.http_get_url())?.as_str(), after);
    assert_eq!(authorize(true).await.err().map(|error| error.to_string()).as_deref(), Some("login_required"));

    println!("done");
    Ok(())
}
