//! Finds what looks like a tenant's documents and is not read. `--prune` would take those documents for deleted.

use std::path::{Path, PathBuf};

use hellojohn_domain::control_plane::tenant_files::{
    CLIENTS_DIRECTORY, ROLES_DOCUMENT, SCOPES_DOCUMENT, client_document,
};

use super::read::{is_yaml, visible_entries};
use crate::error::CommandError;

/// Stops at a symbolic link that leads back up.
const MAX_DEPTH: usize = 8;

/// The directories below a tenant with YAML files that are not read, each with the remedy.
pub(super) fn unread_directories(tenant: &Path) -> Result<Vec<(PathBuf, &'static str)>, CommandError> {
    let mut found = Vec::new();
    for entry in visible_entries(tenant)? {
        if !entry.ends_with(CLIENTS_DIRECTORY) {
            if has_yaml(&entry, MAX_DEPTH)? {
                found.push((entry, "has YAML files that are not read; name it clients, or move it away"));
            }
        } else if entry.is_dir() {
            for below in visible_entries(&entry)? {
                if has_yaml(&below, MAX_DEPTH)? {
                    found.push((below, "has YAML files that are not read; move them up into clients"));
                }
            }
        } else {
            found.push((entry, "is no directory, or a link to a missing one; restore it, or remove it"));
        }
    }
    Ok(found)
}

fn has_yaml(directory: &Path, depth: usize) -> Result<bool, CommandError> {
    if depth == 0 || !directory.is_dir() {
        return Ok(false);
    }
    for entry in visible_entries(directory)? {
        if is_yaml(&entry) || has_yaml(&entry, depth - 1)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The files such as `wiki.yaml.txt` or `wiki.json`, each with the document that it seems to be.
pub(super) fn misnamed_files(tenant: &Path) -> Result<Vec<(PathBuf, String)>, CommandError> {
    let clients = tenant.join(CLIENTS_DIRECTORY);
    let of_clients = if clients.is_dir() { visible_entries(&clients)? } else { Vec::new() };
    let of_clients = of_clients.into_iter().filter_map(|file| {
        let document = client_document(&meant_name(&file)?);
        Some((file, document))
    });
    let others = visible_entries(tenant)?.into_iter().filter_map(|file| {
        let name =
            meant_name(&file).filter(|name| [SCOPES_DOCUMENT, ROLES_DOCUMENT].contains(&name.as_str()))?;
        Some((file, name))
    });
    Ok(others.chain(of_clients).collect())
}

/// The name of a file that is not read, without an ending that a typo, an editor or a download may have given it.
fn meant_name(file: &Path) -> Option<String> {
    let name = file.file_name().filter(|_| file.is_file() && !is_yaml(file))?.to_string_lossy();
    let lower = name.to_ascii_lowercase();
    let end = [".y", ".json", ".txt"].iter().filter_map(|ending| lower.rfind(ending)).min();
    let end = end.or((!name.contains('.')).then_some(name.len()))?;
    name.get(..end).filter(|_| !lower.starts_with("readme")).map(str::to_owned)
}
