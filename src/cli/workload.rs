//! The credentials of a command in a pipeline or pod: a token of its platform.

use hellojohn_client::{ApiClient, TokenClient, secret_in};
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::secret::SecretString;

use super::connection::{CLIENT, TENANT};
use super::context::Variables;
use super::error::CommandError;

const TOKEN: &str = "HELLOJOHN_WORKLOAD_TOKEN";
const TOKEN_FILE: &str = "HELLOJOHN_WORKLOAD_TOKEN_FILE";

/// Gets an access token with the platform's token, if the variables name one.
pub(super) async fn log_in_as_workload(
    api: &ApiClient,
    variables: &Variables,
) -> Result<Option<SecretString>, CommandError> {
    let token = match (variables.get(TOKEN), variables.get(TOKEN_FILE)) {
        (Some(token), _) => SecretString::from(token),
        // The error leaves out the value, which may be a token by mistake.
        (None, Some(path)) => std::fs::read_to_string(path).map(SecretString::from).map_err(|error| {
            CommandError::usage(format!("{TOKEN_FILE} must name a readable file: {error}"))
        })?,
        (None, None) => return Ok(None),
    };
    let tenant = variables.get(TENANT).and_then(|text| Slug::parse(text).ok());
    let client_id = variables.get(CLIENT).and_then(|text| ClientId::parse(text).ok());
    let (tenant, client_id) = tenant.zip(client_id).ok_or_else(|| {
        CommandError::usage(format!("a workload's token needs a tenant in {TENANT} and a client in {CLIENT}"))
    })?;
    let grant = [
        ("grant_type", "client_credentials"),
        ("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
        ("client_assertion", token.expose().trim()),
    ];
    let tokens = api.post_oauth(&TokenClient { tenant, client_id }, "token", &grant).await;
    let tokens =
        tokens.map_err(|error| CommandError::from(error).while_doing("cannot log in as a workload"))?;
    Ok(Some(secret_in(&tokens, "access_token")?))
}
