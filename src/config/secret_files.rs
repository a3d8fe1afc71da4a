//! `NAME_FILE`: a secret setting from a file, as Docker, Kubernetes and systemd hand secrets over.
//!
//! A file counts only for a setting that has no value. Start scripts often export `NAME` from `NAME_FILE` themselves, and a
//! master key that is in use must not be replaced.

use std::collections::BTreeMap;
use std::path::Path;

use hellojohn_domain::values::pasted;

use super::error::{ConfigError, ErrorKind};
use super::layers::{LayerEntry, Resolved, Source};
use super::setting::{Exposure, RawValue};
use super::{table, text_file};

/// What follows the name of a setting's variable.
const SUFFIX: &str = "_FILE";
const MAX_BYTES: usize = 64 * 1024;

impl Resolved {
    /// Adds the files that `variables` name; `source` makes the origin from a variable's name.
    pub(super) fn add_secret_files(
        &mut self,
        variables: &BTreeMap<String, String>,
        source: impl Fn(&str) -> Source,
    ) {
        for setting in table::all().filter(|setting| setting.exposure != Exposure::PathOrSecret) {
            for plain in setting.env {
                let name = format!("{plain}{SUFFIX}");
                let path = variables.get(&name).map_or("", |path| pasted::trim(path));
                if path.is_empty() {
                    continue;
                }
                if setting.exposure == Exposure::Public {
                    self.warn(
                        setting.key,
                        format!("{name} is ignored, because only secrets come from files; set {plain}"),
                    );
                } else if let Some(given) = self.given(setting.key) {
                    let text = format!("{name} is ignored, because the value comes from {}", given.source);
                    self.warn(setting.key, text);
                } else {
                    match read_secret(Path::new(path)) {
                        Ok(raw) => {
                            self.entries.insert(setting.key, LayerEntry { raw, source: source(&name) });
                        }
                        // The path is not repeated: it may be the secret itself.
                        Err(cause) => self.errors.push(ConfigError {
                            kind: ErrorKind::Unreadable,
                            source: Some(source(&name)),
                            key: Some(setting.key.to_owned()),
                            env: Some(*plain),
                            reason: format!("cannot read the file: {cause}"),
                            remedy: "give the path of a text file with the secret that this process may read"
                                .to_owned(),
                        }),
                    }
                }
            }
        }
    }
}

impl Source {
    /// Whether the value comes from a file that a variable names.
    pub fn is_secret_file(&self) -> bool {
        matches!(self, Source::Env(name) | Source::Dotenv(_, name) if name.ends_with(SUFFIX))
    }
}

fn read_secret(path: &Path) -> Result<RawValue, String> {
    let text = text_file::read(path, MAX_BYTES).map_err(|error| error.to_string())?;
    match text.trim() {
        "" => Err("it is empty".to_owned()),
        // `openssl rand` wraps a long key, which must stay the same key when Windows saves it.
        secret => Ok(RawValue::Text(secret.replace("\r\n", "\n"))),
    }
}

#[cfg(test)]
mod tests {
    use crate::tests::{inputs, loaded, refusal};
    use crate::{Inputs, TextFile, load};

    #[test]
    fn a_secret_file_gives_the_same_value_however_it_is_saved() {
        const KEY: &str = "0123456789abcdef\nghijklmnopqrstuv";
        let file = tempfile::NamedTempFile::new().unwrap();
        let dotenv = TextFile::new(".env", format!("SIGNING_MASTER_KEY_FILE='{}'", file.path().display()));
        let inputs = Inputs { dotenv: Some(dotenv), ..Inputs::default() };
        let windows = format!("\u{feff}{KEY} \n\n").replace('\n', "\r\n");
        let utf16: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for saved in [KEY.as_bytes(), windows.as_bytes(), utf16.as_slice()] {
            std::fs::write(file.path(), saved).unwrap();
            assert_eq!(load(&inputs).unwrap().config.keys.signing_master_key.expose(), KEY);
        }
        std::fs::write(file.path(), "\n").unwrap();
        assert!(refusal(&inputs).contains("it is empty"));
    }

    #[test]
    fn a_secret_file_that_is_not_used_is_named() {
        let report = refusal(&inputs(&[("DATABASE_URL_FILE", "postgres://hj:planted@db/hj")]));
        assert!(report.contains("DATABASE_URL_FILE") && !report.contains("planted"), "{report}");
        for name in ["SIGNING_MASTER_KEY_FILE", "SMTP_USERNAME_FILE"] {
            let warnings = loaded(&[(name, "absent")]).warnings;
            assert!(warnings.iter().any(|warning| warning.text.starts_with(&format!("{name} is ignored"))));
        }
    }
}
