//! From texts to the typed configuration.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use super::error::{ConfigError, ConfigErrors, ErrorKind, Warning};
use super::layers::{Flag, Resolved, Source};
use super::section_reader::SectionReader;
use super::setting::ShownSetting;
use super::{
    AdminConfig, Argon2Config, AuditConfig, AuthConfig, CacheConfig, ClusterConfig, ConsoleConfig,
    ControlPlaneConfig, EmailConfig, FlagsConfig, HttpConfig, JwtConfig, KeysConfig, OAuthConfig,
    ObservabilityConfig, PasswordConfig, RateConfig, RegisterConfig, ServerConfig, SmtpConfig, SocialConfig,
    StorageConfig, dotenv, table, yaml,
};
use crate::sections::backup::BackupConfig;
use crate::sections::cluster::ClusterSettings;
use crate::sections::grpc::GrpcConfig;
use crate::sections::pictures::PicturesConfig;
use crate::sections::s3::{AwsVariables, S3Credentials};
use crate::sections::traces::TraceExport;

/// A file that was read, by the name the operator knows it under.
#[derive(Clone)]
pub struct TextFile {
    path: PathBuf,
    text: String,
}

impl TextFile {
    /// `path` stands in messages; it is not opened.
    pub fn new(path: impl Into<PathBuf>, text: impl Into<String>) -> Self {
        Self { path: path.into(), text: text.into() }
    }
}

/// The text can hold secrets.
impl fmt::Debug for TextFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "TextFile({})", self.path.display())
    }
}

/// Everything a configuration is made from.
#[derive(Clone, Default)]
pub struct Inputs {
    /// The process environment, from [`super::env::process`].
    pub env: BTreeMap<String, String>,
    /// A dotenv file; the environment wins over it.
    pub dotenv: Option<TextFile>,
    /// A YAML file; both of the above win over it.
    pub yaml: Option<TextFile>,
    /// The command line; it wins over all.
    pub flags: Vec<Flag>,
}

impl Inputs {
    /// The variables of the dotenv file and of the environment, which takes precedence. For names that are no
    /// settings of a node, such as those of the command line.
    pub fn variables(&self) -> Result<BTreeMap<String, String>, ConfigErrors> {
        let mut variables = BTreeMap::new();
        if let Some(file) = &self.dotenv {
            let (found, wrong, _) = dotenv::read(&file.path, &file.text);
            if let Some(errors) = ConfigErrors::from_list(wrong) {
                return Err(errors);
            }
            variables = found;
        }
        variables.extend(self.env.iter().map(|(name, value)| (name.clone(), value.clone())));
        Ok(variables)
    }
}

/// The environment can hold secrets.
impl fmt::Debug for Inputs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Inputs")
            .field("env", &format_args!("{} variables", self.env.len()))
            .field("dotenv", &self.dotenv)
            .field("yaml", &self.yaml)
            .field("flags", &self.flags)
            .finish()
    }
}

/// The configuration of a node. Secrets in it are redacted in `Debug`.
#[derive(Debug, Clone)]
pub struct Config {
    /// Public listener.
    pub server: ServerConfig,
    /// Whether `jwt.issuer` is only this node's listener, because neither it nor `server.public_url` is set.
    pub issuer_is_default: bool,
    /// Whether this is a member of a cluster, and `server.public_url` is not set.
    pub lacks_public_url: bool,
    /// Issuer and lifetimes of tokens.
    pub jwt: JwtConfig,
    /// Master keys.
    pub keys: KeysConfig,
    /// Global database.
    pub storage: StorageConfig,
    /// Control plane and files.
    pub control_plane: ControlPlaneConfig,
    /// Membership and replication.
    pub cluster: ClusterConfig,
    /// Administrators.
    pub admin: AdminConfig,
    /// Self-registration.
    pub register: RegisterConfig,
    /// Logins.
    pub auth: AuthConfig,
    /// OAuth and OpenID Connect.
    pub oauth: OAuthConfig,
    /// Login with accounts of other providers.
    pub social: SocialConfig,
    /// Mails to users.
    pub email: EmailConfig,
    /// Mail server of tenants that have none of their own.
    pub smtp: SmtpConfig,
    /// Uploaded pictures and logos.
    pub pictures: PicturesConfig,
    /// Backup and restore.
    pub backup: BackupConfig,
    /// Password policy.
    pub password: PasswordConfig,
    /// Password hashing.
    pub argon2: Argon2Config,
    /// Where counters live.
    pub cache: CacheConfig,
    /// Rate limits.
    pub rate: RateConfig,
    /// Limits of listeners.
    pub http: HttpConfig,
    /// Security events in the database.
    pub audit: AuditConfig,
    /// The console.
    pub console: ConsoleConfig,
    /// The gRPC listener.
    pub grpc: GrpcConfig,
    /// Logs and metrics.
    pub observability: ObservabilityConfig,
    /// The export of traces, unless they are off.
    pub traces: Option<TraceExport>,
    /// Switches.
    pub flags: FlagsConfig,
}

/// A valid configuration and where it came from.
#[derive(Debug, Clone)]
pub struct Loaded {
    /// The typed configuration.
    pub config: Config,
    /// Every setting with its redacted value and its source, in the order of the documentation.
    pub sources: Vec<ShownSetting>,
    /// What the operator should know.
    pub warnings: Vec<Warning>,
}

/// Builds the configuration from `inputs`, or reports everything that is wrong with them.
pub fn load(inputs: &Inputs) -> Result<Loaded, ConfigErrors> {
    let (mut config, mut resolved) = read_layers(inputs, read)?;
    for credentials in [&mut config.pictures.s3_credentials, &mut config.backup.s3_credentials] {
        if let S3Credentials::Platform(variables) = credentials {
            *variables = AwsVariables::among(inputs.variables()?);
        }
    }
    let variables = inputs.variables()?;
    config.server.warn_of_missing_proxy(&variables, &mut resolved);
    config.traces = TraceExport::resolve(&config.observability, &variables, &mut resolved);
    let sources = shown(&resolved);
    Ok(Loaded { config, sources, warnings: resolved.warnings })
}

/// The section `server` alone, for a command that only needs the node's address.
pub fn load_server(inputs: &Inputs) -> Result<ServerConfig, ConfigErrors> {
    Ok(read_layers(inputs, ServerConfig::read)?.0)
}

/// What `read` makes of `inputs`, and their merged values with all warnings.
fn read_layers<T>(
    inputs: &Inputs,
    read: impl FnOnce(&mut SectionReader<'_>) -> Option<T>,
) -> Result<(T, Resolved), ConfigErrors> {
    let (mut resolved, mut errors) = layers(inputs);
    errors.append(&mut resolved.errors);
    let mut intake = SectionReader::new(&resolved);
    let config = read(&mut intake);
    let (mut found, mut warned) = intake.finish();
    errors.append(&mut found);
    if let Some(errors) = ConfigErrors::from_list(errors) {
        return Err(errors);
    }
    let Some(config) = config else {
        // Only an invalid default leads here, and a test reads every default.
        return Err(ConfigErrors::from(ConfigError {
            kind: ErrorKind::Invalid,
            source: Some(Source::Default),
            key: None,
            env: None,
            reason: "a built-in default is invalid".to_owned(),
            remedy: "report this as a fault of the program".to_owned(),
        }));
    };
    resolved.warnings.append(&mut warned);
    Ok((config, resolved))
}

fn layers(inputs: &Inputs) -> (Resolved, Vec<ConfigError>) {
    let mut resolved = Resolved::default();
    let mut errors = Vec::new();
    if let Some(file) = &inputs.yaml {
        let (values, mut wrong) = yaml::read(&file.path, &file.text);
        errors.append(&mut wrong);
        resolved.add_yaml(&file.path, values);
    }
    let mut from_dotenv = None;
    if let Some(file) = &inputs.dotenv {
        let (variables, mut wrong, mut warnings) = dotenv::read(&file.path, &file.text);
        resolved.warnings.append(&mut warnings);
        errors.append(&mut wrong);
        resolved.warnings.extend(dotenv::secrets_with_dollar(&file.text).map(|setting| Warning {
            key: Some(setting.key),
            text: format!(
                "{} reads '$' as a variable and replaces it; put the value in single quotes",
                file.path.display()
            ),
        }));
        resolved.add_variables(&variables, |name| Source::Dotenv(file.path.clone(), name.to_owned()));
        from_dotenv = Some((&file.path, variables));
    }
    resolved.add_variables(&inputs.env, |name| Source::Env(name.to_owned()));
    // The first file for a setting counts, so the environment comes first.
    resolved.add_secret_files(&inputs.env, |name| Source::Env(name.to_owned()));
    if let Some((path, variables)) = from_dotenv {
        resolved.add_secret_files(&variables, |name| Source::Dotenv(path.clone(), name.to_owned()));
    }
    resolved.add_flags(&inputs.flags);
    resolved.warn_of_quoted_secrets();
    (resolved, errors)
}

/// Reads every section, so that all problems are found. Then checks the readable ones alone and together.
fn read(intake: &mut SectionReader<'_>) -> Option<Config> {
    let server = ServerConfig::read(intake);
    let jwt = JwtConfig::read(intake);
    let keys = KeysConfig::read(intake);
    let storage = StorageConfig::read(intake);
    let control_plane = ControlPlaneConfig::read(intake);
    let cluster = ClusterSettings::read(intake);
    let admin = AdminConfig::read(intake);
    let mut console = ConsoleConfig::read(intake);
    let grpc = GrpcConfig::read(intake);
    let register = RegisterConfig::read(intake);
    let auth = AuthConfig::read(intake);
    let oauth = OAuthConfig::read(intake);
    let social = SocialConfig::read(intake);
    let mut email = EmailConfig::read(intake);
    let smtp = SmtpConfig::read(intake);
    let pictures = PicturesConfig::read(intake);
    let backup = BackupConfig::read(intake);
    let password = PasswordConfig::read(intake);
    let argon2 = Argon2Config::read(intake);
    let cache = CacheConfig::read(intake);
    let rate = RateConfig::read(intake);
    let http = HttpConfig::read(intake);
    let audit = AuditConfig::read(intake);
    let observability = ObservabilityConfig::read(intake);
    let flags = FlagsConfig::read(intake);

    let embedded = cluster
        .as_ref()
        .is_some_and(|settings| settings.mode == crate::sections::cluster::ClusterMode::Embedded);
    let cluster = cluster.and_then(|settings| ClusterConfig::check(settings, intake));
    if let Some(server) = &server {
        server.validate(intake);
    }
    if let Some(jwt) = &jwt {
        jwt.validate(intake);
    }
    if let Some(keys) = &keys {
        keys.validate(embedded, intake);
    }
    if let Some(storage) = &storage {
        storage.validate(intake);
    }
    if let Some((control_plane, jwt)) = control_plane.as_ref().zip(jwt.as_ref()) {
        control_plane.validate(jwt.access_ttl, intake);
    }
    if let Some(admin) = &admin {
        admin.validate(embedded, intake);
    }
    if let Some((auth, server)) = auth.as_ref().zip(server.as_ref()) {
        auth.validate(&server.public_url, intake);
    }
    if let Some(oauth) = &oauth {
        oauth.validate(intake);
    }
    if let Some((social, server)) = social.as_ref().zip(server.as_ref()) {
        social.validate(&server.public_url, intake);
    }
    if let Some((register, smtp)) = register.as_ref().zip(smtp.as_ref()) {
        register.validate(smtp.host.is_some(), intake);
    }
    if let Some((email, jwt)) = email.as_mut().zip(jwt.as_ref()) {
        email.validate(&jwt.issuer, intake);
    }
    if let Some((smtp, storage)) = smtp.as_ref().zip(storage.as_ref()) {
        smtp.validate(storage.dsn.is_some(), intake);
    }
    if let Some(pictures) = &pictures {
        pictures.validate(intake);
    }
    if let Some(password) = &password {
        password.validate(intake);
    }
    if let Some(argon2) = &argon2 {
        argon2.validate(intake);
    }
    if let Some((cache, rate)) = cache.as_ref().zip(rate.as_ref()) {
        cache.validate(embedded, rate.enabled, intake);
    }
    if let Some((rate, server)) = rate.as_ref().zip(server.as_ref()) {
        rate.validate(server.lacks_trusted_proxy(), intake);
    }
    if let Some((storage, http)) = storage.as_ref().zip(http.as_ref()) {
        storage.validate_wait(http.request_timeout, intake);
    }
    if let Some((http, cluster)) = http.as_ref().zip(cluster.as_ref()) {
        http.validate(cluster.write_timeout, intake);
    }
    if let Some((grpc, server)) = grpc.as_ref().zip(server.as_ref()) {
        grpc.validate(server, intake);
    }
    if let Some((console, server)) = console.as_mut().zip(server.as_ref()) {
        console.complete(server, intake);
    }
    if let Some((observability, server)) = observability.as_ref().zip(server.as_ref()) {
        observability.validate(&server.addr, intake);
    }
    if let Some(flags) = &flags {
        flags.validate(intake);
    }
    let lacks_public_url = embedded && !intake.is_given("server.public_url");
    let nodes = cluster
        .as_ref()
        .and_then(|cluster| cluster.embedded.as_ref())
        .map_or(1, |embedded| embedded.nodes.len());
    if lacks_public_url && nodes > 1 {
        intake.warn(
            "server.public_url",
            "is not set, so links in emails and logins at identity providers may depend on one node; give the URL of the load balancer, and in a running cluster set jwt.issuer to its present issuer first",
        );
    }
    Some(Config {
        server: server?,
        lacks_public_url,
        issuer_is_default: !intake.is_given("jwt.issuer") && !intake.is_given("server.public_url"),
        jwt: jwt?,
        keys: keys?,
        storage: storage?,
        control_plane: control_plane?,
        cluster: cluster?,
        admin: admin?,
        register: register?,
        auth: auth?,
        oauth: oauth?,
        social: social?,
        email: email?,
        smtp: smtp?,
        pictures: pictures?,
        backup: backup?,
        password: password?,
        argon2: argon2?,
        cache: cache?,
        rate: rate?,
        http: http?,
        audit: audit?,
        console: console?,
        grpc: grpc?,
        observability: observability?,
        traces: None,
        flags: flags?,
    })
}

fn shown(resolved: &Resolved) -> Vec<ShownSetting> {
    table::all()
        .map(|setting| ShownSetting {
            setting,
            value: resolved.raw(setting).map(|raw| setting.redacted(&raw)),
            source: resolved.given(setting.key).map_or(Source::Default, |entry| entry.source.clone()),
        })
        .collect()
}
