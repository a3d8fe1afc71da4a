//! The one table of all settings, in the order of the documentation.

use hellojohn_domain::values::suggest;

use super::setting::Setting;
use super::{
    AdminConfig, Argon2Config, AuditConfig, AuthConfig, CacheConfig, ConsoleConfig, ControlPlaneConfig,
    EmailConfig, FlagsConfig, HttpConfig, JwtConfig, KeysConfig, OAuthConfig, ObservabilityConfig,
    PasswordConfig, RateConfig, RegisterConfig, ServerConfig, SmtpConfig, SocialConfig, StorageConfig,
};
use crate::sections::backup::BackupConfig;
use crate::sections::cluster::ClusterSettings;
use crate::sections::grpc::GrpcConfig;
use crate::sections::pictures::PicturesConfig;

/// Title of a section in the example file and the reference, and its settings.
pub(super) const SECTIONS: &[(&str, &[Setting])] = &[
    ("The public listener, its URL, and trusted networks.", ServerConfig::SETTINGS),
    ("Tokens.", JwtConfig::SETTINGS),
    (
        "Master keys. Supply them from the environment or a secret store. They must be the same on every node.",
        KeysConfig::SETTINGS,
    ),
    ("PostgreSQL: users, sessions, refresh tokens.", StorageConfig::SETTINGS),
    ("Control plane: the replicated configuration and its files.", ControlPlaneConfig::SETTINGS),
    ("Cluster: three nodes with embedded Raft. Lists take ',' and ';'.", ClusterSettings::SETTINGS),
    ("Administrators.", AdminConfig::SETTINGS),
    ("The console.", ConsoleConfig::SETTINGS),
    ("The gRPC listener.", GrpcConfig::SETTINGS),
    ("Self-registration.", RegisterConfig::SETTINGS),
    ("Lockout, email links and browser sessions.", AuthConfig::SETTINGS),
    ("OAuth and OpenID Connect.", OAuthConfig::SETTINGS),
    ("Login with accounts of other identity providers: Google for all tenants.", SocialConfig::SETTINGS),
    ("Emails to users.", EmailConfig::SETTINGS),
    ("Mail server of tenants without their own.", SmtpConfig::SETTINGS),
    ("Uploaded pictures and logos.", PicturesConfig::SETTINGS),
    ("Backup and restore.", BackupConfig::SETTINGS),
    ("Password policy.", PasswordConfig::SETTINGS),
    ("Password hashing (Argon2id).", Argon2Config::SETTINGS),
    ("Counters of the rate limits.", CacheConfig::SETTINGS),
    (
        "Rate limits in fixed windows. All but max_requests apply per account. An IP address gets ten times the limit.",
        RateConfig::SETTINGS,
    ),
    ("Limits of every HTTP listener.", HttpConfig::SETTINGS),
    ("Security events.", AuditConfig::SETTINGS),
    ("Logs and metrics.", ObservabilityConfig::SETTINGS),
    ("Switches.", FlagsConfig::SETTINGS),
];

/// Every setting.
pub fn all() -> impl Iterator<Item = &'static Setting> {
    SECTIONS.iter().flat_map(|(_, settings)| settings.iter())
}

/// The setting with this YAML path.
pub fn by_key(key: &str) -> Option<&'static Setting> {
    all().find(|setting| setting.key == key)
}

/// True when `name` is a section of the YAML file.
pub(super) fn is_section(name: &str) -> bool {
    all().any(|setting| setting.section() == name)
}

/// What to tell somebody who used a key that does not exist.
pub(super) fn remedy_for_unknown(key: &str) -> String {
    // A short name is near to everything.
    let limit = (key.len() / 4).clamp(1, 3);
    let sections = || SECTIONS.iter().filter_map(|(_, settings)| Some(settings.first()?.section()));
    let by_env = all().find(|setting| setting.env.contains(&key)).map(|setting| setting.key);
    let near = by_env
        .or_else(|| suggest::nearest(key, all().map(|setting| setting.key), limit))
        .or_else(|| suggest::nearest(key, sections(), limit));
    if let Some(near) = near {
        return format!("did you mean {near}?");
    }
    let section = key.split_once('.').map(|(section, _)| section).filter(|section| is_section(section));
    let (what, names): (_, Vec<&str>) = match section {
        Some(section) => (
            format!("keys of {section}"),
            all().filter(|setting| setting.section() == section).map(Setting::leaf).collect(),
        ),
        None => ("sections".to_owned(), sections().collect()),
    };
    format!("the {what} are: {}", names.join(", "))
}
