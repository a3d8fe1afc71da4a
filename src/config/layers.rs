//! The layers: which text applies to each setting, and where it came from.
//!
//! Order, later wins: default, YAML file, dotenv file, environment, flag. An empty text counts as unset in
//! a file and in the environment, because container platforms define empty variables. An empty flag clears the value
//! of the layers below it.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use hellojohn_domain::values::{pasted, suggest};

use super::error::{ConfigError, ConfigErrors, ErrorKind, Warning};
use super::setting::{Exposure, Fallback, RawValue, Setting};
use super::table;

/// Where a value came from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// Built in, or derived from other settings.
    Default,
    /// A YAML file.
    File(PathBuf),
    /// A dotenv file, by this variable.
    Dotenv(PathBuf, String),
    /// The process environment, by this variable.
    Env(String),
    /// The command line.
    Flag,
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Source::Default => f.write_str("default"),
            Source::File(path) => write!(f, "{}", path.display()),
            Source::Dotenv(path, name) => write!(f, "{} {name}", path.display()),
            Source::Env(name) => write!(f, "environment {name}"),
            Source::Flag => f.write_str("flag"),
        }
    }
}

/// One `section.key=value` of the command line.
#[derive(Clone)]
pub struct Flag {
    /// The setting, as YAML path.
    pub key: String,
    /// Its value; empty clears the setting.
    pub value: String,
}

impl Flag {
    /// Parses the argument of `--set`.
    pub fn parse(text: &str) -> Result<Self, ConfigErrors> {
        match text.split_once('=') {
            Some((key, value)) if !key.trim().is_empty() => {
                Ok(Self { key: key.trim().to_owned(), value: value.to_owned() })
            }
            // The text is not repeated: it may be a secret without its key.
            Some(_) | None => Err(ConfigErrors::from(ConfigError {
                kind: ErrorKind::Syntax,
                source: Some(Source::Flag),
                key: None,
                env: None,
                reason: "--set wants section.key=value".to_owned(),
                remedy: "write for example --set server.addr=:8080".to_owned(),
            })),
        }
    }
}

/// The value can be a secret.
impl fmt::Debug for Flag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Flag({}=***)", self.key)
    }
}

/// A text and its origin.
#[derive(Debug, Clone)]
pub struct LayerEntry {
    /// The text.
    pub raw: RawValue,
    /// Where it came from.
    pub source: Source,
}

/// The text of each setting before parsing; a setting without an entry has its fallback.
#[derive(Debug, Default)]
pub struct Resolved {
    pub(super) entries: BTreeMap<&'static str, LayerEntry>,
    /// Variables of the environment that are not valid Unicode.
    pub(super) errors: Vec<ConfigError>,
    pub(super) warnings: Vec<Warning>,
}

impl Resolved {
    /// What was given for `key`.
    pub fn given(&self, key: &str) -> Option<&LayerEntry> {
        self.entries.get(key)
    }

    /// The text that applies: given, literal or derived.
    pub(super) fn raw(&self, setting: &Setting) -> Option<RawValue> {
        if let Some(entry) = self.given(setting.key) {
            return Some(entry.raw.clone());
        }
        match setting.fallback {
            Fallback::Literal(text) => Some(RawValue::Text(text.to_owned())),
            Fallback::Derived { compute, .. } => compute(self).map(RawValue::Text),
            Fallback::Required { .. } | Fallback::Unset { .. } => None,
        }
    }

    /// The scalar text that applies to the setting `key`; for derived defaults.
    pub(super) fn text(&self, key: &str) -> Option<String> {
        let raw = self.raw(table::by_key(key)?)?;
        raw.text().ok().map(str::to_owned)
    }

    /// Adds the values of a YAML file.
    pub(super) fn add_yaml(&mut self, path: &Path, values: BTreeMap<&'static str, RawValue>) {
        for (key, raw) in values {
            if !is_empty(&raw) {
                self.entries.insert(key, LayerEntry { raw, source: Source::File(path.to_owned()) });
            }
        }
    }

    /// Adds variables; `source` makes the origin from a variable's name.
    pub(super) fn add_variables(
        &mut self,
        variables: &BTreeMap<String, String>,
        source: impl Fn(&str) -> Source,
    ) {
        for setting in table::all() {
            let mut given = setting
                .env
                .iter()
                .filter_map(|name| Some((*name, variables.get(*name)?)))
                .filter(|(_, text)| !text.trim().is_empty());
            let Some((name, text)) = given.next() else { continue };
            if let Some((other, _)) = given.find(|(_, other)| *other != text) {
                self.warn(setting.key, format!("{name} and {other} differ; {name} is used"));
            }
            if text.contains(char::REPLACEMENT_CHARACTER) {
                self.errors.push(ConfigError {
                    kind: ErrorKind::Invalid,
                    source: Some(source(name)),
                    key: Some(setting.key.to_owned()),
                    env: Some(name),
                    reason: "is not valid UTF-8".to_owned(),
                    remedy: "write binary values in base64".to_owned(),
                });
                continue;
            }
            self.entries
                .insert(setting.key, LayerEntry { raw: RawValue::Text(text.clone()), source: source(name) });
        }
        self.warn_of_typing_errors(variables);
    }

    /// Adds the flags; the last one for a key wins.
    pub(super) fn add_flags(&mut self, flags: &[Flag]) {
        for flag in flags {
            let Some(setting) = table::by_key(&flag.key) else {
                self.errors.push(ConfigError {
                    kind: ErrorKind::UnknownKey,
                    source: Some(Source::Flag),
                    key: Some(flag.key.clone()),
                    env: None,
                    reason: "is not a setting".to_owned(),
                    remedy: table::remedy_for_unknown(&flag.key),
                });
                continue;
            };
            if flag.value.trim().is_empty() {
                self.entries.remove(setting.key);
                continue;
            }
            if setting.exposure != Exposure::Public {
                self.warn(
                    setting.key,
                    "a secret on the command line can be read in the process list; use the environment"
                        .to_owned(),
                );
            }
            let entry = LayerEntry { raw: RawValue::Text(flag.value.clone()), source: Source::Flag };
            self.entries.insert(setting.key, entry);
        }
    }

    /// Warns about secrets with quotes around them. They stay: a master key that was used with them opens nothing without.
    pub(super) fn warn_of_quoted_secrets(&mut self) {
        let secrets = table::all().filter(|setting| setting.exposure == Exposure::Secret);
        for setting in secrets {
            if self.given(setting.key).is_some_and(|entry| entry.raw.text().is_ok_and(has_quotes)) {
                let text = "begins and ends with a quotation mark, which is part of the secret; `docker run --env-file` and \
                            Compose pass quotes on. Remove them, unless it is a master key that is in use";
                self.warn(setting.key, text.to_owned());
            }
        }
    }

    /// Warns about a variable that is one letter away from a known one, or is one of an older system. It is not refused, because other programs
    /// share the environment.
    fn warn_of_typing_errors(&mut self, variables: &BTreeMap<String, String>) {
        let known: Vec<&str> = table::all().flat_map(|setting| setting.env.iter().copied()).collect();
        for name in variables.keys().filter(|name| !known.contains(&name.as_str())) {
            let near = || {
                suggest::nearest(&name.to_ascii_uppercase(), known.iter().copied(), 1)
                    .filter(|_| name.len() >= 8)
            };
            let advice = super::older_names::advice(name).map(str::to_owned);
            if let Some(advice) = advice.or_else(|| Some(format!("did you mean {}?", near()?))) {
                self.warnings.push(Warning {
                    key: None,
                    text: format!("the variable {name} is not a setting; {advice}"),
                });
            }
        }
    }

    pub(super) fn warn(&mut self, key: &'static str, text: String) {
        self.warnings.push(Warning { key: Some(key), text });
    }
}

/// Word processors and chats replace straight quotes, and no file format removes theirs.
fn has_quotes(text: &str) -> bool {
    pasted::is_quoted(text) || (text.starts_with(['“', '„', '‘']) && text.ends_with(['”', '“', '’']))
}

fn is_empty(raw: &RawValue) -> bool {
    match raw {
        RawValue::Text(text) => text.trim().is_empty(),
        // An empty sequence was written on purpose.
        RawValue::Items(_) => false,
    }
}
