//! What administrators read in the console. `fields/` has the labels and the help of the documents' fields.
//!
//! The files are in this crate, so that a changed label rebuilds neither the services nor the users' pages.

use hellojohn_texts::LanguageSet;

/// The built-in texts of the console, the users' pages and the emails. Install them before anything else of the console
/// runs, because a form has some fields only if they have a label.
pub fn built_in_languages() -> LanguageSet {
    LanguageSet::built_in(&[
        ("en", include_str!("en.properties")),
        ("en", include_str!("fields/en.properties")),
        ("es", include_str!("es.properties")),
        ("es", include_str!("fields/es.properties")),
    ])
}
