//! Writes the directory of a tenant, and the schemas that its files name.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;

use hellojohn_config::yaml;
use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::control_plane::tenant_files::{
    ROLES_DOCUMENT, SCOPES_DOCUMENT, TENANT_DOCUMENT, TenantFiles, client_document, file_schemas,
};
use serde_json::{Value, json};

use super::read::documents_in;
use super::{ScopesFile, cannot_write};
use crate::error::CommandError;

const SCHEMAS: &str = ".schemas";

/// Replaces the YAML files of a tenant below `directory`. Its secrets must be references.
pub fn write_tenant(directory: &Path, slug: &Slug, files: &TenantFiles) -> Result<(), CommandError> {
    write_schemas(directory)?;
    write_documents(&directory.join(slug.as_str()), files)
}

pub(super) fn write_schemas(root: &Path) -> Result<(), CommandError> {
    let directory = root.join(SCHEMAS);
    fs::create_dir_all(&directory).map_err(|why| cannot_write(&directory, &why))?;
    for (name, schema) in file_schemas() {
        let file = directory.join(format!("{name}.json"));
        fs::write(&file, format!("{schema:#}\n")).map_err(|why| cannot_write(&file, &why))?;
    }
    Ok(())
}

pub(super) fn write_documents(directory: &Path, files: &TenantFiles) -> Result<(), CommandError> {
    for (_, old) in documents_in(directory)? {
        fs::remove_file(&old).map_err(|why| cannot_write(&old, &why))?;
    }
    for (name, client) in &files.clients {
        // The name becomes part of a path.
        ClientId::parse(name).map_err(|why| cannot_write(directory, &why))?;
        write_document(directory, &client_document(name), json!(client))?;
    }
    let scopes = ScopesFile { scopes: files.scopes.clone(), without: files.without_scopes.clone() };
    for (document, fields) in [(SCOPES_DOCUMENT, json!(scopes)), (ROLES_DOCUMENT, json!(files.roles))] {
        if fields != json!({}) {
            write_document(directory, document, fields)?;
        }
    }
    // Last, so that an unfinished directory is no tenant and prunes nothing.
    write_document(directory, TENANT_DOCUMENT, json!(files.tenant))
}

fn write_document(directory: &Path, document: &str, fields: Value) -> Result<(), CommandError> {
    let file = directory.join(format!("{document}.yaml"));
    let (kind, up) = document.split_once('/').map_or((document, ".."), |(kind, _)| (kind, "../.."));
    let fields = yaml::from_json(fields).map_err(|why| cannot_write(&file, &why))?;
    let text = format!("# yaml-language-server: $schema={up}/{SCHEMAS}/{kind}.json\n{fields}");
    // Where file names ignore case, the client `Web` must not replace `web`.
    fs::create_dir_all(file.parent().unwrap_or(directory))
        .and_then(|()| File::create_new(&file)?.write_all(text.as_bytes()))
        .map_err(|why| cannot_write(&file, &why))
}
