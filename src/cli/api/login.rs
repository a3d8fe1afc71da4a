//! Logging in with e-mail and password.

use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::mfa::TotpCode;
use reqwest::Method;
use serde_json::{Value, json};

use super::error::CallError;
use super::{ApiCall, ApiClient, call};

/// What an account logs in with.
#[derive(Debug, Clone)]
pub struct PasswordLogin {
    /// Where.
    pub tenant: Slug,
    /// Through which client.
    pub client: ClientId,
    /// Address.
    pub email: String,
    /// Password.
    pub password: SecretString,
    /// A code of the second factor, or a recovery code.
    pub code: Option<SecretString>,
}

impl ApiClient {
    /// Returns an access token for the account. The credentials go to the first address only; every node can answer.
    pub async fn log_in(&self, login: &PasswordLogin) -> Result<SecretString, CallError> {
        let mut body = json!({
            "tenant_id": login.tenant,
            "client_id": login.client,
            "email": login.email,
            "password": login.password.expose(),
        });
        if let Some(code) = login.code.as_ref().map(SecretString::expose) {
            let totp = code.parse::<TotpCode>().is_ok();
            body[if totp { "mfa_code" } else { "recovery_code" }] = json!(code);
        }
        let path = "/v1/auth/login";
        let call = ApiCall { body: Some(&body), credentials: false, ..call(Method::POST, path) };
        let answer = self.send(self.base(), &call).await?;
        match answer.body.get("access_token") {
            Some(Value::String(token)) => Ok(SecretString::from(token.as_str())),
            Some(_) | None if answer.body.get("mfa_required") == Some(&Value::Bool(true)) => {
                Err(CallError::SecondFactor)
            }
            Some(_) | None => Err(CallError::Strange("the login has no access_token".to_owned())),
        }
    }
}
