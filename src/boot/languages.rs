//! Reads the operator's files in `SERVER_LANGUAGES_DIR`.

use std::path::Path;

use hellojohn_config::text_file::{self, MIB};
use hellojohn_console::built_in_languages;
use hellojohn_texts::LanguageSet;

use super::BootError;

/// Makes the built-in texts and those of the files the texts of this process, and returns warnings. Templates of mails may
/// name the new languages, so they are loaded afterwards.
pub(super) fn install(directory: Option<&Path>) -> Result<Vec<String>, BootError> {
    let mut languages = built_in_languages();
    let warnings = match directory {
        Some(directory) => add_files(&mut languages, directory).map_err(BootError::Languages)?,
        None => Vec::new(),
    };
    languages.install();
    Ok(warnings)
}

fn add_files(languages: &mut LanguageSet, directory: &Path) -> Result<Vec<String>, String> {
    let about = |path: &Path, cause: &str| format!("SERVER_LANGUAGES_DIR: {}: {cause}", path.display());
    let mut paths = std::fs::read_dir(directory)
        .and_then(|entries| {
            entries.map(|entry| entry.map(|entry| entry.path())).collect::<Result<Vec<_>, _>>()
        })
        .map_err(|error| about(directory, &error.to_string()))?;
    // A language comes after those that fill its gaps.
    paths.sort_by_key(|path| (!path.ends_with("en.properties"), path.with_extension("")));
    let mut warnings = Vec::new();
    for path in &paths {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        // Editors and Kubernetes keep hidden files here.
        if name.starts_with('.') {
            continue;
        }
        let Some(tag) = name.strip_suffix(".properties") else {
            warnings.push(about(path, "it is left out, because its name does not end in .properties"));
            continue;
        };
        let file = text_file::read(path, MIB).map_err(|error| about(path, &error.to_string()))?;
        let found = languages.add(tag, &file).map_err(|cause| about(path, &cause))?;
        warnings.extend(found.iter().map(|warning| about(path, warning)));
    }
    Ok(warnings)
}
