//! A `LOG_LEVEL` with the module names of a release keeps its meaning.

/// The modules that logged in a release and have moved since, each with its present name.
const MOVED: &[(&str, &str)] = &[
    ("hellojohn_http::console::render", "hellojohn_console::frame::render"),
    ("hellojohn_http::pages::html_page", "hellojohn_http::pages::frame::html_page"),
    ("hellojohn_service::authenticator", "hellojohn_service::tokens::authenticator"),
    ("hellojohn_service::control_plane::key_import", "hellojohn_service::control_plane::keys::import"),
    ("hellojohn_service::control_plane::members", "hellojohn_service::control_plane::cluster::members"),
    ("hellojohn_service::control_plane::move_job", "hellojohn_service::databases::move_job"),
    ("hellojohn_service::control_plane::spare_keys", "hellojohn_service::control_plane::keys::spare"),
    ("hellojohn_service::control_plane::token_revocation", "hellojohn_service::upkeep::token_revocation"),
    ("hellojohn_service::database_visits", "hellojohn_service::user_store::visits"),
    ("hellojohn_service::login::federation::account", "hellojohn_service::federation::account"),
    ("hellojohn_service::login::federation::finish", "hellojohn_service::federation::finish"),
    ("hellojohn_service::login::federation::profile", "hellojohn_service::federation::profile"),
    ("hellojohn_service::login::federation::start", "hellojohn_service::federation::start"),
    ("hellojohn_service::login::form_answers", "hellojohn_service::request::form_answers"),
    ("hellojohn_service::login::password_check", "hellojohn_service::login::password::check"),
    ("hellojohn_service::mapped_attributes", "hellojohn_service::sources::mapped_attributes"),
    ("hellojohn_service::oauth::workload", "hellojohn_service::oauth::client_authentication::workload"),
    ("hellojohn_service::passkey_ceremonies", "hellojohn_service::factors::passkey_ceremonies"),
    ("hellojohn_service::stats", "hellojohn_service::users::stats"),
    ("hellojohn_service::used_uris", "hellojohn_service::oauth::used_uris"),
    ("hellojohn_service::users::scim::accounts", "hellojohn_service::sources::scim::accounts"),
    ("hellojohn_service::webhooks::collecting", "hellojohn_service::events::webhooks::collecting"),
    ("hellojohn_service::webhooks::sender", "hellojohn_service::events::webhooks::sender"),
    ("hellojohn_store::pg::outbox", "hellojohn_store::pg::delivery::outbox"),
];

/// The filter, extended so that each moved module keeps the level that its released name has.
pub(super) fn with_present_names(filter: &str) -> String {
    let mut filter = with_crate_names(filter);
    let directives: Vec<(String, String)> = filter.split(',').map(target_and_rest).collect();
    for (released, present) in MOVED {
        // The longest target decides, as it does in the filter.
        let fitting = directives.iter().filter(|(target, _)| {
            !target.is_empty() && (released.starts_with(target) || present.starts_with(target))
        });
        if let Some((target, rest)) = fitting.max_by_key(|(target, _)| target.len())
            && !present.starts_with(target)
        {
            filter = format!("{filter},{present}{rest}");
        }
    }
    filter
}

/// A directive is `target[span]=level`, and each part is optional.
fn target_and_rest(directive: &str) -> (String, String) {
    let directive = directive.trim();
    let (target, rest) = directive.split_at(directive.find(['[', '=']).unwrap_or(directive.len()));
    (target.to_owned(), rest.to_owned())
}

/// Version 0.1 was one crate, so its targets began with `hellojohn::`. Two modules of `service` also had other names.
fn with_crate_names(filter: &str) -> String {
    let mut filter = filter.to_owned();
    for name in ["cluster", "config", "crypto", "domain", "http", "service", "store", "texts"] {
        filter = filter.replace(&format!("hellojohn::{name}"), &format!("hellojohn_{name}"));
    }
    for name in ["mail", "outbound", "providers", "saml"] {
        filter = filter.replace(&format!("hellojohn::{name}"), &format!("hellojohn_connectors::{name}"));
    }
    for (old, new) in [("catalogue", "control_plane"), ("people", "users")] {
        filter = filter.replace(&format!("_service::{old}"), &format!("_service::{new}"));
    }
    filter
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::MOVED;

    #[test]
    fn each_present_name_is_a_module() {
        for (_, present) in MOVED {
            let path = present.replacen("hellojohn_", "src/", 1).replace("::", "/");
            let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(path);
            assert!(path.is_dir() || path.with_extension("rs").is_file(), "{present} has moved again");
        }
    }
}
