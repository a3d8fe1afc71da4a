//! Lists the files of the migrations for `migrate/embedded.rs`. The macro of sqlx would compile sqlx and tokio a second time.

#![expect(clippy::disallowed_methods, reason = "cargo names the directory for the output in the environment")]

use std::error::Error;
use std::path::PathBuf;
use std::{env, fs};

type BuildResult<T> = Result<T, Box<dyn Error>>;

fn main() -> BuildResult<()> {
    let output = PathBuf::from(env::var("OUT_DIR")?);
    for directory in ["migrations", "additive_migrations"] {
        println!("cargo::rerun-if-changed={directory}");
        fs::write(output.join(format!("{directory}.rs")), format!("{:?}", read_migrations(directory)?))?;
    }
    Ok(())
}

/// The version, the description and the SQL of each file, oldest first.
fn read_migrations(directory: &str) -> BuildResult<Vec<(i64, String, String)>> {
    let mut migrations = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        // Editors and archives of macOS leave hidden files beside the real ones.
        let Some(stem) = name.strip_suffix(".sql").filter(|stem| !stem.starts_with('.')) else { continue };
        let (version, words) = stem
            .split_once('_')
            .and_then(|(version, words)| Some((version.parse().ok()?, words)))
            .ok_or_else(|| format!("rename {directory}/{name} to YYYYMMDDhhmmss_verb_object.sql"))?;
        migrations.push((version, words.replace('_', " "), fs::read_to_string(entry.path())?));
    }
    migrations.sort();
    Ok(migrations)
}
