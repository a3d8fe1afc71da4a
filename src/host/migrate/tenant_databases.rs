//! Finds the tenants' own databases in the files that a node keeps on this host. No node has to run.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use hellojohn_cli::context::CommandContext;
use hellojohn_cli::document;
use hellojohn_cli::error::CommandError;
use hellojohn_cluster::Sealing;
use hellojohn_config::{Config, yaml};
use hellojohn_control::{Sealed, Slug, Timestamp};
use hellojohn_store::Dsn;

use crate::node::sealers;

/// A tenant that has a database of its own.
pub(crate) struct TenantDatabase {
    pub(crate) slug: Slug,
    /// Or why it cannot be read.
    pub(crate) dsn: Result<Dsn, CommandError>,
}

/// In the order of their slugs. A host without a node's files has none.
pub(crate) fn tenant_databases(
    config: &Config,
    context: &mut CommandContext<'_>,
) -> Result<Vec<TenantDatabase>, CommandError> {
    let directory = config.control_plane.fs_root.join("tenants");
    let mut slugs = match tenant_slugs(&directory) {
        Ok(slugs) => slugs,
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        // The global database needs no access to these files.
        Err(error) => {
            context.terminal.note(&format!(
                "warning: the tenants' own databases are left out, because {} cannot be read: {error}; \
                 run this as the user of the node",
                directory.display()
            ));
            Vec::new()
        }
    };
    slugs.sort();
    let (signing, secretbox) = sealers(config).map_err(|error| CommandError::usage(error.to_string()))?;
    let sealing = Sealing::new(signing, secretbox, Arc::clone(&context.rng));
    let with_database = slugs.into_iter().filter_map(|slug| {
        let file = directory.join(slug.as_str()).join("tenant.yaml");
        let dsn = own_dsn(&file, &slug, &sealing).transpose()?;
        Some(TenantDatabase { slug, dsn })
    });
    Ok(with_database.collect())
}

/// Why [`tenant_databases`] leaves all tenants out, if it does.
pub(crate) fn unreadable_tenants(config: &Config) -> Option<std::io::Error> {
    tenant_slugs(&config.control_plane.fs_root.join("tenants"))
        .err()
        .filter(|error| error.kind() != ErrorKind::NotFound)
}

/// When each tenant was created, as far as the files below `root` can be read.
pub(crate) fn creation_times(root: &Path) -> BTreeMap<String, Timestamp> {
    let directory = root.join("tenants");
    let created_at = |slug: Slug| {
        let text = document::text(&directory.join(slug.as_str()).join("tenant.yaml")).ok()?;
        let time = yaml::to_json(&text).ok()?.get("created_at")?.as_str()?.parse().ok()?;
        Some((slug.to_string(), time))
    };
    tenant_slugs(&directory).into_iter().flatten().filter_map(created_at).collect()
}

fn tenant_slugs(directory: &Path) -> std::io::Result<Vec<Slug>> {
    let mut slugs = Vec::new();
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        // A running node may be making or removing this directory.
        if entry.path().join("tenant.yaml").try_exists().unwrap_or(true) {
            slugs.extend(entry.file_name().to_str().and_then(|name| Slug::parse(name).ok()));
        }
    }
    Ok(slugs)
}

/// Reads this one field only, so that the file of another release does as well.
fn own_dsn(file: &Path, slug: &Slug, sealing: &Sealing) -> Result<Option<Dsn>, CommandError> {
    let unusable = |why: &dyn std::fmt::Display| {
        CommandError::failed(format!("the DSN in {} cannot be read", file.display()))
            .because(why.to_string())
            .remedy("run this with the options and the SECRETBOX_MASTER_KEY of the node")
    };
    let tenant = yaml::to_json(&document::text(file)?).map_err(|error| unusable(&error))?;
    let Some(sealed) = tenant.pointer("/settings/userStore/dsn").and_then(|dsn| dsn.as_str()) else {
        return Ok(None);
    };
    let sealed = Sealed::parse(sealed).map_err(|error| unusable(&error))?;
    let text = sealing.open_dsn(slug, &sealed).map_err(|error| unusable(&error))?;
    let text = std::str::from_utf8(text.expose()).map_err(|error| unusable(&error))?;
    Dsn::parse(text).map(Some).map_err(|error| unusable(&error))
}
