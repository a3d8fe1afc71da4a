//! References to secrets. Only the command line resolves them: a node never reads a variable or file that a caller names.

use std::path::{Path, PathBuf};

use hellojohn_config::text_file::{self, MIB};
use hellojohn_control::Slug;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::context::Variables;

const FORM: &str = "is a secret; write {fromEnv: NAME} or {fromFile: PATH}";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct SecretReference {
    from_env: Option<String>,
    from_file: Option<PathBuf>,
    #[serde(default)]
    or_stored: bool,
}

/// The reference that an export writes for a stored secret. Two underscores end the slug, which may have hyphens.
pub(super) fn reference_to(slug: &Slug, path: &[&str]) -> Value {
    let name = format!("TENANT_{slug}__{}", path.join("_").trim_start_matches("settings_"));
    json!({"fromEnv": name.to_ascii_uppercase().replace('-', "_"), "orStored": true})
}

/// The secret as the API takes it, or what is wrong with the reference.
pub(super) fn resolve(given: &Value, directory: &Path, variables: &Variables) -> Result<Value, String> {
    if given.as_bool() == Some(false) {
        return Ok(given.clone());
    }
    // The parser's message would repeat a secret that stands in the file.
    let reference = SecretReference::deserialize(given).map_err(|_| FORM.to_owned())?;
    match (reference.from_env, reference.from_file.map(|file| directory.join(file))) {
        (Some(name), None) => match variables.get(&name) {
            Some(secret) => Ok(json!(secret)),
            None if reference.or_stored => Ok(json!(true)),
            None => Err(format!("the variable {name} is not set, or is empty")),
        },
        (None, Some(file)) if reference.or_stored && matches!(file.try_exists(), Ok(false)) => {
            Ok(json!(true))
        }
        (None, Some(file)) => {
            let text = text_file::read(&file, MIB)
                .map_err(|why| format!("cannot read {}: {why}", file.display()))?;
            match text.trim_end_matches(['\r', '\n']) {
                "" => Err(format!("the file {} is empty", file.display())),
                secret => Ok(json!(secret)),
            }
        }
        _ => Err(FORM.to_owned()),
    }
}
