//! How a command reaches the HTTP API: the address, the credentials, and where these may go.

use std::sync::Arc;

use clap::Args;
use hellojohn_client::{AllowedHosts, ApiClient, PasswordLogin, RetryLimits};
use hellojohn_config::value::Invalid;
use hellojohn_config::value::net::ListenAddr;
use hellojohn_config::value::pem::read_certificates;
use hellojohn_config::value::url::{BaseUrl, HostPattern, parse_host_patterns};
use hellojohn_control::{ClientId, Slug};
use hellojohn_crypto::secret::SecretString;

use super::context::{CommandContext, Variables};
use super::error::{CommandError, ExitKind};
use super::login_file::LoginFile;
use super::workload::log_in_as_workload;

/// The address of the API without any setting.
const DEFAULT_URL: &str = "http://localhost:8080";
const URL: &str = "HELLOJOHN_ADMIN_URL";
const BEARER: &str = "HELLOJOHN_BEARER";
const EMAIL: &str = "HELLOJOHN_EMAIL";
const PASSWORD: &str = "HELLOJOHN_PASSWORD";
pub(crate) const CODE: &str = "HELLOJOHN_MFA_CODE";
pub(crate) const TENANT: &str = "HELLOJOHN_TENANT_ID";
pub(crate) const CLIENT: &str = "HELLOJOHN_CLIENT_ID";
const HOSTS: &str = "LEADER_REDIRECT_ALLOWED_HOSTS";
const CERTIFICATE: &str = "SERVER_TLS_CERT_FILE";

/// The address of a node.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Connection")]
pub struct NodeAddress {
    /// URL of a node or of the load balancer [env: HELLOJOHN_ADMIN_URL] [default: the configured SERVER_ADDR, or
    /// http://localhost:8080]
    #[arg(long, value_name = "URL", value_parser = url)]
    pub url: Option<BaseUrl>,
}

/// The address of a node, and credentials for it.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Connection")]
pub struct ApiConnection {
    /// The address.
    #[command(flatten)]
    pub address: NodeAddress,
    /// Access token. Prefer the variable, because other users of the host can see a command line [env:
    /// HELLOJOHN_BEARER]
    ///
    /// Without a token, the command logs in with HELLOJOHN_EMAIL and HELLOJOHN_PASSWORD. HELLOJOHN_TENANT_ID
    /// (default: local) and HELLOJOHN_CLIENT_ID (default: local-web) select the tenant and the client. For a user
    /// with MFA, set HELLOJOHN_MFA_CODE to a TOTP code or a recovery code. Without HELLOJOHN_EMAIL, the command uses
    /// the session of 'hellojohn login'. A pipeline sets HELLOJOHN_WORKLOAD_TOKEN or HELLOJOHN_WORKLOAD_TOKEN_FILE.
    #[arg(long, value_name = "TOKEN", value_parser = secret)]
    pub bearer: Option<SecretString>,
    /// Additional host that may receive the credentials when the command follows the leader; repeatable [env:
    /// LEADER_REDIRECT_ALLOWED_HOSTS]
    #[arg(long = "allow-host", value_name = "HOST[:PORT]", value_parser = host, value_delimiter = ',')]
    pub allow_hosts: Vec<HostPattern>,
}

impl NodeAddress {
    /// The address in force.
    pub fn resolve(&self, variables: &Variables) -> Result<BaseUrl, CommandError> {
        if let Some(url) = &self.url {
            return Ok(url.clone());
        }
        match variables.get(URL) {
            Some(text) => url(text).map_err(|reason| CommandError::usage(format!("{URL} {reason}"))),
            None => own_address(variables).map_err(|invalid| {
                CommandError::usage(format!("SERVER_ADDR {}", describe_invalid(&invalid)))
            }),
        }
    }

    /// A client without credentials.
    pub fn open(&self, context: &CommandContext<'_>) -> Result<ApiClient, CommandError> {
        open(self.resolve(&context.variables()?)?, Vec::new(), context)
    }
}

impl ApiConnection {
    /// A client with credentials: the token, else a login by the variables, else the stored login.
    pub async fn authorised(&self, context: &CommandContext<'_>) -> Result<ApiClient, CommandError> {
        let variables = context.variables()?;
        let api = self.anonymous(context, &variables)?;
        let given = match self.token(&variables) {
            Some(token) => Some(token),
            None => Box::pin(log_in_as_workload(&api, &variables)).await?,
        };
        let stored = LoginFile::find(context, &api).filter(|_| variables.get(EMAIL).is_none());
        let token = match (given, stored) {
            (Some(token), _) => token,
            (None, Some(file)) => Box::pin(file.refresh(&api)).await?,
            (None, None) => {
                let login = login(&variables)?;
                api.log_in(&login).await.map_err(|error| {
                    CommandError::from(error).while_doing(format!("cannot log in as {}", login.email))
                })?
            }
        };
        Ok(api.with_bearer(&token)?)
    }

    /// The token that was given, by option or variable.
    pub fn token(&self, variables: &Variables) -> Option<SecretString> {
        self.bearer.clone().or_else(|| variables.get(BEARER).map(SecretString::from))
    }

    /// A client without credentials that knows where they may go.
    pub fn anonymous(
        &self,
        context: &CommandContext<'_>,
        variables: &Variables,
    ) -> Result<ApiClient, CommandError> {
        let mut hosts = self.allow_hosts.clone();
        if let Some(text) = variables.get(HOSTS) {
            let listed = parse_host_patterns(text)
                .map_err(|invalid| CommandError::usage(format!("{HOSTS} {}", describe_invalid(&invalid))))?;
            hosts.extend(listed);
        }
        open(self.address.resolve(variables)?, hosts, context)
    }
}

/// Where the node listens whose settings these are: the command runs beside it.
fn own_address(variables: &Variables) -> Result<BaseUrl, Invalid> {
    match variables.get("SERVER_ADDR").and_then(ListenAddr::parse).filter(|listens| listens.port != 0) {
        Some(listens) => BaseUrl::of_listener(&listens, variables.get(CERTIFICATE).is_some()),
        None => BaseUrl::parse(DEFAULT_URL),
    }
}

/// The certificate chain of that node, if `base` leads to it. Another user's file cannot be read; then the certificate
/// has to be one that this machine trusts.
fn own_certificate(base: &BaseUrl, variables: &Variables) -> Option<String> {
    let listens = ListenAddr::parse(variables.get("SERVER_ADDR")?)?;
    let is_own =
        base.is_https() && base.is_loopback() && base.url().port_or_known_default() == Some(listens.port);
    let chain = variables.get(CERTIFICATE).filter(|_| is_own)?;
    read_certificates(chain).ok().map(|pem| pem.text.expose().to_owned())
}

fn open(
    base: BaseUrl,
    hosts: Vec<HostPattern>,
    context: &CommandContext<'_>,
) -> Result<ApiClient, CommandError> {
    let (hosts, chain) =
        (AllowedHosts::new(base.clone(), hosts), own_certificate(&base, &context.variables()?));
    let api = ApiClient::new(base, hosts, RetryLimits::default(), Arc::clone(&context.rng))?;
    Ok(match chain {
        Some(chain) => api.with_own_certificate(&chain)?,
        None => api,
    })
}

fn login(variables: &Variables) -> Result<PasswordLogin, CommandError> {
    let (Some(email), Some(password)) = (variables.get(EMAIL), variables.get(PASSWORD)) else {
        return Err(without_credentials(variables));
    };
    let tenant = variables.get(TENANT).unwrap_or("local");
    let client = variables.get(CLIENT).unwrap_or("local-web");
    Ok(PasswordLogin {
        tenant: Slug::parse(tenant).map_err(|error| CommandError::usage(format!("{TENANT}: {error}")))?,
        client: ClientId::parse(client).map_err(|error| CommandError::usage(format!("{CLIENT}: {error}")))?,
        email: email.to_owned(),
        password: SecretString::from(password),
        code: variables.get(CODE).map(SecretString::from),
    })
}

/// No token is minted silently, but the error says how to make one.
fn without_credentials(variables: &Variables) -> CommandError {
    let failure =
        CommandError::new(ExitKind::NotAuthorised, "this command needs credentials, and there are none")
            .because(format!("neither --bearer nor {BEARER} is given, nor {EMAIL} together with {PASSWORD}"));
    let on_a_node =
        variables.get("SIGNING_MASTER_KEY").or(variables.get("SIGNING_MASTER_KEY_FILE")).is_some();
    failure.remedy(if on_a_node {
        format!(
            "this host holds SIGNING_MASTER_KEY, so an administrator's command can have a token of its own: export \
             {BEARER}=$(hellojohn admin mint-token), with the options that this command was given; to log in as a user: \
             export {EMAIL} and {PASSWORD}"
        )
    } else {
        format!(
            "export {EMAIL} and {PASSWORD}, or run 'hellojohn login'; or, for an administrator's command, on the host of a node: \
             export {BEARER}=$(hellojohn admin mint-token)"
        )
    })
}

/// A base URL, with or without a slash at its end.
fn url(text: &str) -> Result<BaseUrl, String> {
    BaseUrl::parse(text.strip_suffix('/').unwrap_or(text)).map_err(|invalid| describe_invalid(&invalid))
}

fn host(text: &str) -> Result<HostPattern, String> {
    HostPattern::parse(text)
        .ok_or_else(|| "write host or host:port, for example node1.example.com:8443".to_owned())
}

#[expect(clippy::unnecessary_wraps, reason = "the form that the parser of the command line wants")]
fn secret(text: &str) -> Result<SecretString, String> {
    Ok(SecretString::from(text))
}

fn describe_invalid(invalid: &Invalid) -> String {
    format!("{}; {}", invalid.reason, invalid.remedy)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn variables(pairs: &[(&str, &str)]) -> Variables {
        let map: BTreeMap<String, String> =
            pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        Variables::from(map)
    }

    #[test]
    fn the_option_wins_over_the_variable_and_the_default() {
        let option = NodeAddress { url: Some(url("http://a.example/").unwrap()) };
        let set = variables(&[(URL, "http://b.example")]);
        assert_eq!(option.resolve(&set).unwrap().as_str(), "http://a.example");
        assert_eq!(NodeAddress::default().resolve(&set).unwrap().as_str(), "http://b.example");
        assert_eq!(NodeAddress::default().resolve(&variables(&[])).unwrap().as_str(), DEFAULT_URL);
        let wrong = NodeAddress::default().resolve(&variables(&[(URL, "b.example")])).unwrap_err();
        assert_eq!(wrong.exit, ExitKind::Usage);
        assert!(wrong.what.starts_with(URL), "{wrong}");
    }

    #[test]
    fn a_login_needs_both_halves_and_has_defaults_for_the_rest() {
        let found = login(&variables(&[(EMAIL, "a@example.com"), (PASSWORD, "pw")])).unwrap();
        assert_eq!((found.tenant.as_str(), found.client.as_str()), ("local", "local-web"));
        for half in [&[(EMAIL, "a@example.com")][..], &[(PASSWORD, "pw")], &[(EMAIL, "a"), (PASSWORD, " ")]] {
            assert_eq!(login(&variables(half)).unwrap_err().exit, ExitKind::NotAuthorised);
        }
        let wrong = [(EMAIL, "a"), (PASSWORD, "b"), (TENANT, "../x")];
        assert_eq!(login(&variables(&wrong)).unwrap_err().exit, ExitKind::Usage);
    }

    #[test]
    fn without_an_address_a_command_asks_the_node_whose_settings_it_reads() {
        for (set, wanted) in [
            (&[][..], "http://localhost:8080"),
            (&[("SERVER_ADDR", ":8081")], "http://localhost:8081"),
            (&[("SERVER_ADDR", ":80")], "http://localhost"),
            (&[("SERVER_ADDR", ":443"), ("SERVER_TLS_CERT_FILE", "cert.pem")], "https://localhost"),
            (&[("SERVER_ADDR", "0.0.0.0:8081")], "http://localhost:8081"),
            (&[("SERVER_ADDR", "[::]:8081")], "http://localhost:8081"),
            (&[("SERVER_ADDR", "127.0.0.1:8081")], "http://127.0.0.1:8081"),
            (&[("SERVER_ADDR", "[::1]:8081")], "http://[::1]:8081"),
            (&[("SERVER_ADDR", ":8081"), ("SERVER_TLS_CERT_FILE", "cert.pem")], "https://localhost:8081"),
            (&[("SERVER_ADDR", ":8081"), (URL, "https://id.example.com")], "https://id.example.com"),
        ] {
            let address = NodeAddress::default().resolve(&variables(set)).unwrap();
            assert_eq!(address.as_str(), wanted, "{set:?}");
        }
    }

    #[test]
    fn without_credentials_the_way_to_some_is_told() {
        let told = login(&variables(&[])).unwrap_err().remedy.unwrap();
        assert!(told.starts_with("export HELLOJOHN_EMAIL"), "{told}");
        let told = login(&variables(&[("SIGNING_MASTER_KEY", "k")])).unwrap_err().remedy.unwrap();
        assert!(told.contains("$(hellojohn admin mint-token)"), "{told}");
    }
}
