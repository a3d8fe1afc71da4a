//! The configuration from defaults, YAML, environment and flags; one file for each section.
//!
//! [`load`] takes texts and maps, so a test needs no process environment. It reads only files that a setting names,
//! such as certificates. The process environment is read in [`mod@env`] only, YAML in [`mod@yaml`] only. A value that
//! is declared secret is never printed or logged. All problems are reported at once.
//!
//! To add a setting, add one entry to the `section!` of its file. The table, `config print`, the example file and
//! `docs/reference/settings.md` follow from it. `docs/develop/contributing.md` has the commands that regenerate the two files.

pub mod admin;
pub mod argon2;
pub mod audit;
pub mod auth;
pub mod backup;
pub mod cache;
pub mod cluster;
pub mod console;
pub mod control_plane;
pub mod email;
pub mod env;
pub mod error;
pub mod example;
mod field_search;
pub mod files;
pub mod flags;
pub mod grpc;
pub mod http;
pub mod jwt;
pub mod keys;
pub mod oauth;
pub mod observability;
pub mod password;
pub mod pictures;
pub mod rate;
pub mod register;
pub mod s3;
pub mod secret;
pub mod server;
pub mod setting;
pub mod smtp;
pub mod social;
pub mod storage;
pub mod syntax_hint;
pub mod table;
pub mod text_file;
pub mod traces;
pub mod value;
pub mod yaml;

mod dotenv;
mod layers;
mod load;
mod older_names;
mod secret_files;
mod section_reader;

#[cfg(test)]
mod reference;
#[cfg(test)]
mod tests;

pub use admin::AdminConfig;
pub use argon2::Argon2Config;
pub use audit::AuditConfig;
pub use auth::{AuthConfig, SameSite};
pub use backup::BackupConfig;
pub use cache::{CacheConfig, CacheKind};
pub use cluster::ClusterConfig;
pub use console::ConsoleConfig;
pub use control_plane::ControlPlaneConfig;
pub use email::EmailConfig;
pub use error::{ConfigError, ConfigErrors, ErrorKind, Warning};
pub use files::{Options, gather};
pub use flags::FlagsConfig;
pub use grpc::GrpcConfig;
pub use http::HttpConfig;
pub use jwt::JwtConfig;
pub use keys::KeysConfig;
pub use layers::{Flag, Source};
pub use load::{Config, Inputs, Loaded, TextFile, load, load_server};
pub use oauth::OAuthConfig;
pub use observability::{LogFormat, ObservabilityConfig};
pub use password::PasswordConfig;
pub use pictures::PicturesConfig;
pub use rate::RateConfig;
pub use register::RegisterConfig;
pub use secret::{Secret, SecretKey};
pub use server::ServerConfig;
pub use setting::{Setting, ShownSetting};
pub use smtp::SmtpConfig;
pub use social::SocialConfig;
pub use storage::StorageConfig;
