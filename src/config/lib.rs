//! The configuration from defaults, YAML, environment and flags; one file for each section.
//!
//! [`load`] takes texts and maps, so a test needs no process environment. It reads only files that a setting names,
//! such as certificates. The process environment is read in [`mod@env`] only, YAML in [`mod@yaml`] only. A value that
//! is declared secret is never printed or logged. All problems are reported at once.
//!
//! To add a setting, add one entry to the `section!` of its file. The table, `config print`, the example file and
//! `docs/reference/settings.md` follow from it. `docs/develop/contributing.md` has the commands that regenerate the two files.

pub mod env;
pub mod error;
pub mod example;
mod field_search;
pub mod files;
pub mod secret;
pub mod sections;
pub mod setting;
pub mod syntax_hint;
pub mod table;
pub mod text_file;
pub mod value;
pub mod yaml;

mod dotenv;
mod layers;
pub mod load;
mod older_names;
mod secret_files;
mod section_reader;

#[cfg(test)]
mod reference;
#[cfg(test)]
mod tests;

pub use error::{ConfigError, ConfigErrors, ErrorKind, Warning};
pub use files::{Options, gather};
pub use layers::{Flag, Source};
pub use load::{Config, Inputs, Loaded, TextFile, load, load_server};
pub use secret::{Secret, SecretKey};
pub use sections::admin::AdminConfig;
pub use sections::argon2::Argon2Config;
pub use sections::audit::AuditConfig;
pub use sections::auth::{AuthConfig, SameSite};
pub use sections::backup::BackupConfig;
pub use sections::cache::{CacheConfig, CacheKind};
pub use sections::cluster::ClusterConfig;
pub use sections::console::ConsoleConfig;
pub use sections::control_plane::ControlPlaneConfig;
pub use sections::email::EmailConfig;
pub use sections::flags::FlagsConfig;
pub use sections::grpc::GrpcConfig;
pub use sections::http::HttpConfig;
pub use sections::jwt::JwtConfig;
pub use sections::keys::KeysConfig;
pub use sections::oauth::OAuthConfig;
pub use sections::observability::{LogFormat, ObservabilityConfig};
pub use sections::password::PasswordConfig;
pub use sections::pictures::PicturesConfig;
pub use sections::rate::RateConfig;
pub use sections::register::RegisterConfig;
pub use sections::server::ServerConfig;
pub use sections::smtp::SmtpConfig;
pub use sections::social::SocialConfig;
pub use sections::storage::StorageConfig;
pub use setting::{Setting, ShownSetting};
