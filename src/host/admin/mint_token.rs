//! `hellojohn admin mint-token`: a break-glass token, made without any server.
//!
//! Reads the signing keys that the node wrote to this host. No other command mints a token unless its help says so.

use std::path::Path;
use std::time::Duration;

use clap::Args;
use hellojohn_cli::context::CommandContext;
use hellojohn_cli::document;
use hellojohn_cli::error::{CommandError, ExitKind};
use hellojohn_cli::terminal::Output;
use hellojohn_config::value::duration;
use hellojohn_config::{Config, yaml};
use hellojohn_control::documents::{Alg, KeySet, KeyState, SigningKey};
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::runtime::clock::Clock;
use hellojohn_domain::runtime::rng::Rng;
use hellojohn_service::tokens::break_glass::{self, BreakGlassRequest, mint_break_glass};
use serde_json::json;

use crate::node::{node_config, sealers};

/// Most key files that are read.
const MAX_KEYS: usize = 1_000;

/// Create a short-lived administrator token on the host of a node
///
/// Run the command with the node's options (--config, --env, --env-file), so that it finds the same configuration.
/// It must be able to read SIGNING_MASTER_KEY and the files under CONTROL_PLANE_FS_ROOT.
///
/// The command prints only the token. It also works while the node or the database is down.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:
  export HELLOJOHN_BEARER=$(hellojohn admin mint-token)
  hellojohn --env-file .local/env admin mint-token --sub alice --ttl 10m")]
pub struct MintToken {
    /// Name that the audit log records for the token's actions
    #[arg(long, value_name = "NAME", default_value = "break-glass")]
    sub: String,
    /// Lifetime of the token, from 1s to 10m
    #[arg(long, value_name = "DURATION", default_value = "5m", value_parser = parse_ttl)]
    ttl: Duration,
}

impl MintToken {
    pub(super) fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        let token = mint_on_host(&self.sub, self.ttl, context)?;
        match context.terminal.output() {
            Output::Human => context.terminal.raw(&format!("{}\n", token.expose()))?,
            Output::Json => {
                let shown = json!({ "access_token": token.expose(), "expires_in": self.ttl.as_secs() });
                context.terminal.raw(&format!("{shown:#}\n"))?;
            }
        }
        Ok(ExitKind::Ok)
    }
}

/// [`mint`] with the configuration that the command's options lead to.
pub fn mint_on_host(
    subject: &str,
    life: Duration,
    context: &CommandContext<'_>,
) -> Result<SecretString, CommandError> {
    mint(&node_config(context)?.config, subject, life, context.clock.as_ref(), context.rng.as_ref())
}

/// Makes a break-glass token from the files and the master key of this host.
pub fn mint(
    config: &Config,
    subject: &str,
    life: Duration,
    clock: &dyn Clock,
    rng: &dyn Rng,
) -> Result<SecretString, CommandError> {
    let (sealer, _) = sealers(config).map_err(|error| CommandError::usage(error.to_string()))?;
    let directory = config.control_plane.fs_root.join("keys").join(KeySet::Global.as_str());
    let key = signing_key(&directory)?;
    let wanted = BreakGlassRequest { issuer: config.jwt.issuer.as_str(), subject, life, now: clock.now() };
    mint_break_glass(sealer, &key, rng, &wanted).map_err(|error| {
        let text = error.to_string();
        let exit = match error {
            break_glass::MintError::Life | break_glass::MintError::Subject => ExitKind::Usage,
            break_glass::MintError::Key(_) => ExitKind::NotAuthorised,
            break_glass::MintError::Sign(_) => ExitKind::Failed,
        };
        CommandError::new(exit, text).while_doing("no token was made")
    })
}

/// The global key that signs now, as the files say.
fn signing_key(directory: &Path) -> Result<SigningKey, CommandError> {
    let hopeless = |what: String| {
        CommandError::failed(what).remedy(
            "run this on the host of a node, with the node's options (--config, --env, --env-file), as a user \
             that may read CONTROL_PLANE_FS_ROOT; a new cluster has keys once it has formed",
        )
    };
    let entries = std::fs::read_dir(directory)
        .map_err(|error| hopeless(format!("cannot read the keys in {}: {error}", directory.display())))?;
    let mut active: Vec<SigningKey> = Vec::new();
    for entry in entries.take(MAX_KEYS) {
        let entry = entry
            .map_err(|error| hopeless(format!("cannot read the keys in {}: {error}", directory.display())))?;
        let path = entry.path();
        // A link or directory was not put there by a node.
        let is_key = path.extension().is_some_and(|extension| extension == "yaml")
            && entry.file_type().is_ok_and(|kind| kind.is_file());
        if !is_key {
            continue;
        }
        let key: SigningKey = yaml::from_str(&document::text(&path)?).map_err(|error| {
            hopeless(format!("{} is not a signing key", path.display())).because(error.to_string())
        })?;
        if key.state == KeyState::Active && key.alg == Alg::EdDsa {
            active.push(key);
        }
    }
    // Two for a moment, when a rotation is being written: the newer one is the leader's choice.
    active.sort_by_key(|key| key.not_before);
    active.pop().ok_or_else(|| hopeless(format!("{} holds no key that signs", directory.display())))
}

fn parse_ttl(text: &str) -> Result<Duration, String> {
    let limits = Duration::from_secs(1)..=break_glass::MAX_LIFE;
    duration::parse(text)
        .filter(|life| limits.contains(life) && life.subsec_millis() == 0)
        .ok_or_else(|| "write a duration from 1s to 10m".to_owned())
}

#[cfg(test)]
mod tests {
    use hellojohn_config::{Inputs, load};
    use hellojohn_control::Timestamp;
    use hellojohn_control::documents::{Alg, NewKey};
    use hellojohn_crypto::jwt::{ExpectedClaims, UnverifiedToken, keys_of};
    use hellojohn_crypto::keys::generate_key;
    use hellojohn_crypto::sealed::Sealer;
    use hellojohn_domain::runtime::clock::ManualClock;
    use hellojohn_domain::runtime::rng::OsRng;

    use super::*;

    const MASTER_KEY: &str = "0123456789abcdef0123456789abcdef";

    struct TestHost {
        directory: tempfile::TempDir,
        config: Config,
        now: Timestamp,
    }

    impl TestHost {
        fn new(master_key: &str) -> Self {
            let directory = tempfile::tempdir().unwrap();
            let env = [
                ("SIGNING_MASTER_KEY", master_key),
                ("SECRETBOX_MASTER_KEY", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="),
                ("JWT_ISSUER", "https://id.example.com"),
                ("CONTROL_PLANE_FS_ROOT", directory.path().to_str().unwrap()),
            ];
            let env = env.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
            let config = load(&Inputs { env, ..Inputs::default() }).unwrap().config;
            std::fs::create_dir_all(directory.path().join("keys/_global")).unwrap();
            Self { directory, config, now: Timestamp::from_secs(1_800_000_000) }
        }

        fn key(&self, state: KeyState, not_before: i64) -> SigningKey {
            let sealer = Sealer::signing(MASTER_KEY).unwrap();
            let NewKey { kid, alg, public_jwk, private_key } =
                generate_key(&OsRng, &sealer, None, Alg::EdDsa).unwrap();
            let not_before = Timestamp::from_secs(not_before);
            let key = SigningKey {
                kid,
                alg,
                public_jwk,
                private_key,
                state,
                not_before,
                activation: None,
                retire_at: None,
                created_at: not_before,
            };
            // JSON is YAML.
            let text = serde_json::to_string(&key).unwrap();
            let name = format!("keys/_global/{}.yaml", key.kid.as_str());
            std::fs::write(self.directory.path().join(name), text).unwrap();
            key
        }

        fn mint(&self) -> Result<SecretString, CommandError> {
            mint(&self.config, "alice", Duration::from_secs(300), &ManualClock::at(self.now), &OsRng)
        }
    }

    #[test]
    fn a_token_verifies_with_the_key_that_signs_now() {
        let host = TestHost::new(MASTER_KEY);
        host.key(KeyState::Retiring, 3);
        host.key(KeyState::Active, 1);
        let newest = host.key(KeyState::Active, 2);
        host.key(KeyState::Next, 4);
        let token = host.mint().unwrap();
        let expect = ExpectedClaims {
            issuer: "https://id.example.com",
            audience: None,
            tenant: Some(break_glass::TENANT),
        };
        let find = keys_of(|kid| (*kid == newest.kid).then_some(&newest));
        let claims =
            UnverifiedToken::parse(token.expose()).and_then(|t| t.verify(&find, host.now, &expect)).unwrap();
        assert_eq!((claims.sub.as_str(), claims.exp - claims.iat), ("alice", 300));
        let late = host.now.plus(Duration::from_secs(301));
        assert!(UnverifiedToken::parse(token.expose()).and_then(|t| t.verify(&find, late, &expect)).is_err());
    }

    #[test]
    fn another_master_key_opens_nothing() {
        let host = TestHost::new("another-master-key-0123456789abcdef");
        host.key(KeyState::Active, 1);
        let failure = host.mint().unwrap_err();
        assert_eq!(failure.exit, ExitKind::NotAuthorised);
        assert!(failure.what.contains("SIGNING_MASTER_KEY"), "{failure}");
    }

    #[test]
    fn without_a_key_that_signs_the_way_to_one_is_told() {
        let host = TestHost::new(MASTER_KEY);
        host.key(KeyState::Next, 1);
        std::fs::create_dir(host.directory.path().join("keys/_global/odd.yaml")).unwrap();
        let failure = host.mint().unwrap_err();
        assert!(failure.what.ends_with("holds no key that signs"), "{failure}");
        assert!(failure.remedy.unwrap().contains("--env-file"));
        std::fs::remove_dir_all(host.directory.path().join("keys")).unwrap();
        assert!(host.mint().unwrap_err().what.starts_with("cannot read the keys in"));
    }

    #[test]
    fn a_life_is_one_second_to_ten_minutes() {
        assert_eq!(parse_ttl("10m"), Ok(Duration::from_secs(600)));
        for bad in ["0s", "601", "1500ms", "", "1h"] {
            assert!(parse_ttl(bad).is_err(), "{bad}");
        }
    }
}
