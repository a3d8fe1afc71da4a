//! What every command gets: configuration sources, the terminal, clock and random source.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use hellojohn_config::{self as config, Inputs, Options};
use hellojohn_domain::runtime::build_info::BuildInfo;
use hellojohn_domain::runtime::clock::Clock;
use hellojohn_domain::runtime::rng::Rng;

use super::error::CommandError;
use super::terminal::Terminal;

/// The options, sources and streams of one run of the program.
#[derive(Debug)]
pub struct CommandContext<'a> {
    /// The options that choose the sources of the configuration.
    pub options: Options,
    /// The process environment.
    pub env: BTreeMap<String, String>,
    /// The working directory; relative paths begin here.
    pub directory: PathBuf,
    /// Where to write.
    pub terminal: Terminal<'a>,
    /// This program. Only the binary knows its commit.
    pub build: BuildInfo,
    /// The time.
    pub clock: Arc<dyn Clock>,
    /// Randomness.
    pub rng: Arc<dyn Rng>,
}

/// Variables by name; an empty one counts as unset.
#[derive(Clone, Default)]
pub struct Variables(BTreeMap<String, String>);

impl Variables {
    /// The value of a variable.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }
}

/// They hold secrets.
impl std::fmt::Debug for Variables {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Variables({})", self.0.len())
    }
}

impl From<BTreeMap<String, String>> for Variables {
    fn from(variables: BTreeMap<String, String>) -> Self {
        Self(variables)
    }
}

impl CommandContext<'_> {
    /// The texts that the configuration is made from.
    pub fn inputs(&self) -> Result<Inputs, CommandError> {
        Ok(config::gather(self.options.clone(), self.env.clone(), &self.directory)?)
    }

    /// The variables of the environment and of the dotenv file.
    pub fn variables(&self) -> Result<Variables, CommandError> {
        Ok(Variables(self.inputs()?.variables()?))
    }
}
