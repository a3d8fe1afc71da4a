//! The order of the modules in `src/service/`.

use super::source::SourceFile;
use super::workspace;

/// The use cases that build on logins. All other modules are below `login`.
const ABOVE_LOGIN: &[&str] =
    &["console", "federation", "oauth", "own_account", "registration", "saml", "users"];

fn imports_login_from_below(source: &SourceFile) -> bool {
    let module = source.module();
    let ["service", own, ..] = module[..] else { return false };
    let relative = format!("{}login", "super::".repeat(module.len() - 1));
    own != "login" && !ABOVE_LOGIN.contains(&own) && (source.uses("crate::login") || source.uses(&relative))
}

#[test]
fn no_lower_module_imports_from_login() {
    let found: Vec<_> =
        workspace().into_iter().filter(imports_login_from_below).map(|source| source.path).collect();
    assert!(found.is_empty(), "move what these files need out of src/service/login/: {found:?}");
}

#[test]
fn an_import_from_login_is_found_in_each_spelling() {
    for (path, text, is_found) in [
        ("src/service/sessions/start.rs", "use crate::{Error, login::LoginService};", true),
        ("src/service/sessions/start.rs", "use super::super::login::LoginService;", true),
        ("src/service/sessions/mod.rs", "use super::login::LoginService;", true),
        ("src/service/sessions/mod.rs", "use crate::login_target::TenantClient;", false),
        ("src/service/oauth/mod.rs", "use crate::login::LoginService;", false),
    ] {
        assert_eq!(imports_login_from_below(&SourceFile::read(path, text)), is_found, "{path}: {text}");
    }
}
