//! The rows of the password grant, and of the tokens that it gives.

use hellojohn_domain::login::first_factor::FirstFactor;
use hellojohn_service::access::AccessPoint;
use serde_json::{Value, json};

use super::{GATEWAY_PASSWORD, Matrix, Reason, email_of, is_open, password_of};
use crate::access::password_grant::{password_grant, script_client};
use crate::oauth::basic;
use crate::world::{TestAnswer, TokenPair};

impl Matrix {
    pub(super) async fn add_script(&self) {
        let mut script = script_client();
        script["require_verified_email"] = json!(true);
        self.mailing.world.put_client("acme", "script", script).await;
    }

    /// `None` for a login method without a typed password.
    pub(super) async fn request_by_password(&self, method: &FirstFactor, client: &str) -> Option<TestAnswer> {
        if !method.is_typed_password() {
            return None;
        }
        let form = [("client_id", client), ("username", email_of(method)), ("password", password_of(method))];
        Some(password_grant(&self.mailing.world, &form).await)
    }

    pub(super) async fn script_tokens(&self, method: &FirstFactor) -> Option<TokenPair> {
        self.request_by_password(method, "script").await.as_ref().map(TokenPair::of)
    }

    /// As [`Self::accepts`] for the password grant, which passes the place of the password API.
    pub(super) async fn accepts_password_grant(
        &self,
        method: &FirstFactor,
        point: AccessPoint,
    ) -> Option<bool> {
        if point != AccessPoint::TokenLogin {
            return None;
        }
        let response = self.request_by_password(method, "script").await?.json();
        let error = response["error"].as_str();
        assert!(
            matches!(error, None | Some("invalid_grant" | "invalid_client")),
            "RFC 6749 §5.2: {response}"
        );
        Some(error.is_none())
    }

    pub(super) async fn introspect(&self, token: &str) -> Value {
        let gateway = basic("gateway", GATEWAY_PASSWORD);
        let (headers, form) = ([("authorization", gateway.as_str())], [("token", token)]);
        Box::pin(self.mailing.world.form("/t/acme/oauth2/introspect", &headers, &form)).await.json()
    }

    pub(super) async fn refresh_at(&self, client: &str, token: &str) -> TestAnswer {
        let form = [("grant_type", "refresh_token"), ("client_id", client), ("refresh_token", token)];
        Box::pin(self.mailing.world.form("/t/acme/oauth2/token", &[], &form)).await
    }

    pub(super) async fn wrong_script_cells(
        &self,
        method: &FirstFactor,
        reason: Reason,
        tokens: Option<&TokenPair>,
    ) -> Vec<String> {
        let Some(TokenPair { access, refresh }) = tokens else { return Vec::new() };
        let cells = [
            (AccessPoint::Userinfo, self.mailing.world.accepts(access).await),
            (AccessPoint::Introspection, self.introspect(access).await["active"] == true),
            (AccessPoint::Introspection, self.introspect(refresh).await["active"] == true),
            (AccessPoint::Refresh, self.refresh_at("script", refresh).await.status == 200),
        ];
        cells
            .into_iter()
            .filter(|(point, accepted)| *accepted != is_open(method, *point, reason))
            .map(|(point, accepted)| {
                format!("a script by {method:?} at {point:?} with {reason:?}: accepted is {accepted}")
            })
            .collect()
    }
}
