//! Reads the files of a realm export, and writes those of its tenant.

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use hellojohn_config::text_file::MIB;
use hellojohn_control::Slug;
use hellojohn_import::keycloak::{ConvertedRealm, SECRETS_DIRECTORY};
use serde_json::Value;
use tempfile::NamedTempFile;

use crate::document;
use crate::error::CommandError;
use crate::files::{TenantFiles, write_tenant};

const MAX_FILE: usize = 512 * MIB;
const USER_LISTS: [&str; 2] = ["users", "federatedUsers"];

/// The realm, with the users of all files.
pub(super) fn read(paths: &[PathBuf]) -> Result<Value, CommandError> {
    let refused = |what: String| {
        CommandError::usage(what).remedy("name the files that kc.sh export --realm NAME has written")
    };
    let mut parts = Vec::new();
    for path in paths {
        let part: Value = serde_json::from_str(&document::text_within(path, MAX_FILE)?)
            .map_err(|error| refused(format!("{} is not JSON", path.display())).because(error.to_string()))?;
        if !part["realm"].is_string()
            || parts.first().is_some_and(|first: &Value| first["realm"] != part["realm"])
        {
            return Err(refused(format!(
                "{} has no realm, several realms, or another realm",
                path.display()
            )));
        }
        parts.push(part);
    }
    let (of_users, realms): (Vec<Value>, Vec<Value>) = parts.into_iter().partition(has_only_users);
    let Ok([mut realm]) = <[Value; 1]>::try_from(realms) else {
        return Err(refused("exactly one file must have the realm's settings".to_owned()));
    };
    for mut part in of_users {
        for field in USER_LISTS {
            let Value::Array(more) = part[field].take() else { continue };
            match &mut realm[field] {
                Value::Array(users) => users.extend(more),
                absent => *absent = Value::Array(more),
            }
        }
    }
    Ok(realm)
}

fn has_only_users(part: &Value) -> bool {
    let mut fields = part.as_object().into_iter().flatten();
    fields.all(|(name, _)| name == "realm" || USER_LISTS.contains(&name.as_str()))
}

pub(super) fn write(directory: &Path, slug: &Slug, converted: &ConvertedRealm) -> Result<(), CommandError> {
    write_secrets(directory, slug, converted).map_err(|error| {
        CommandError::failed(format!("cannot write the secrets below {}", directory.display()))
            .because(error.to_string())
    })?;
    let files = TenantFiles {
        tenant: converted.tenant.clone(),
        scopes: converted.scopes.values().cloned().collect(),
        clients: converted.clients.clone(),
        ..TenantFiles::default()
    };
    write_tenant(directory, slug, &files)
}

fn write_secrets(directory: &Path, slug: &Slug, converted: &ConvertedRealm) -> io::Result<()> {
    let secrets = directory.join(SECRETS_DIRECTORY);
    fs::create_dir_all(secrets.join(slug.as_str()))?;
    fs::write(secrets.join(".gitignore"), "*\n")?;
    for (path, secret) in &converted.secrets {
        // Only its owner can read a temporary file.
        let mut file = NamedTempFile::new_in(&secrets)?;
        file.write_all(secret.expose().as_bytes())?;
        file.persist(directory.join(path))?;
    }
    Ok(())
}
