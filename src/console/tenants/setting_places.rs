//! Where each field of a tenant is edited. The forms and the list of settings both follow from one table.

use hellojohn_control::documents::{FieldClass, Tenant};
use hellojohn_service::AdminRights;
use hellojohn_texts::{Language, text};
use serde::Serialize;
use serde_json::json;

use self::CardFold::{Folded, FoldedUnlessSet, Open};
use crate::forms::editor::Editor;
use crate::forms::fields::{FormControl, FormField, TENANT};
use crate::frame::api::segment;
use crate::frame::visit::{Visit, with_query};
use crate::sources::connections::ConnectionKind;

#[derive(Clone, Copy)]
enum CardFold {
    Open,
    Folded,
    FoldedUnlessSet,
}

/// The name of its title, and its fields. The path of an object stands for those of its fields that no earlier card has.
type SettingsCard = (&'static str, CardFold, &'static [&'static str]);

struct SettingsPlace {
    /// Its path below the tenant.
    page: &'static str,
    tab: &'static str,
    cards: &'static [SettingsCard],
}

const PLACES: &[SettingsPlace] = &[
    SettingsPlace {
        page: "",
        tab: "general",
        cards: &[
            ("settings_general", Open, &["name", "status"]),
            ("settings_own_account", Open, &["settings.selfDeletion", "settings.selfEmailChange"]),
            ("settings_terms", FoldedUnlessSet, &["settings.terms.version", "settings.terms"]),
            (
                "settings_registration_hook",
                FoldedUnlessSet,
                &[
                    "settings.hooks.registration.url",
                    "settings.hooks.registration.secret",
                    "settings.hooks.registration",
                ],
            ),
            ("nav_organizations", Folded, &["settings.organizations.roles", "settings.organizations"]),
            ("settings_files", FoldedUnlessSet, &["settings.managedByFiles"]),
        ],
    },
    SettingsPlace {
        page: "",
        tab: "messages",
        cards: &[
            (
                "settings_mail",
                Open,
                &[
                    "settings.smtp.host",
                    "settings.smtp.port",
                    "settings.smtp.tls",
                    "settings.smtp.from",
                    "settings.smtp.username",
                    "settings.smtp.password",
                ],
            ),
            (
                "settings_mail_more",
                Folded,
                &["settings.smtp.oauth.tokenUrl", "settings.smtp.oauth", "settings.smtp"],
            ),
            (
                "settings_sms",
                Open,
                &[
                    "settings.sms.kind",
                    "settings.sms.url",
                    "settings.sms.account",
                    "settings.sms.keySid",
                    "settings.sms.secret",
                    "settings.sms.from",
                    "settings.sms",
                ],
            ),
        ],
    },
    SettingsPlace {
        page: "",
        tab: "passwords",
        cards: &[
            ("settings_passwords", Open, &["settings.passwordPolicy.minLength", "settings.passwordPolicy"]),
            (
                "settings_password_hook",
                FoldedUnlessSet,
                &["settings.hooks.password.url", "settings.hooks.password"],
            ),
            ("settings_sessions", Open, &["settings.sessions.lifetimeSeconds", "settings.sessions"]),
        ],
    },
    SettingsPlace {
        page: "",
        tab: "tokens",
        cards: &[
            ("settings_tokens", Open, &["settings.tokens"]),
            (
                "settings_claims_hook",
                FoldedUnlessSet,
                &["settings.hooks.claims.url", "settings.hooks.claims.secret", "settings.hooks.claims"],
            ),
            ("settings_signing", Folded, &["settings.signingAlgs"]),
            ("settings_oauth", Folded, &["settings.clientDefaults", "settings.pushedRequests"]),
            (
                "settings_issuer",
                Folded,
                &["settings.issuerMode", "settings.issuerOverride", "settings.discoveryEndpoints"],
            ),
            ("settings_saml", Folded, &["settings.saml.keys", "settings.saml"]),
            ("settings_workloads", Folded, &["settings.workloadIssuers"]),
        ],
    },
    SettingsPlace {
        page: "",
        tab: "data",
        cards: &[
            (
                "settings_events",
                Open,
                &["settings.events.enabled", "settings.events.retentionDays", "settings.events"],
            ),
            ("settings_audit", Folded, &["settings.audit.retentionDays", "settings.audit"]),
            ("settings_database", Folded, &["settings.userStore"]),
            ("settings_budgets", Folded, &["settings.budgets"]),
        ],
    },
    SettingsPlace {
        page: "/logins",
        tab: "",
        cards: &[
            (
                "logins_own",
                Open,
                &[
                    "settings.logins.password",
                    "settings.logins.username",
                    "settings.passkeys.enabled",
                    "settings.logins.mailCode",
                ],
            ),
            (
                "logins_registration",
                Open,
                &[
                    "settings.selfRegistration",
                    "settings.registrationDomains",
                    "settings.logins.signUpByCode",
                ],
            ),
            (
                "logins_bots",
                Open,
                &[
                    "settings.botProtection.enabled",
                    "settings.botProtection.kind",
                    "settings.botProtection.siteKey",
                    "settings.botProtection",
                ],
            ),
            ("logins_passkeys", Folded, &["settings.passkeys.rpId", "settings.passkeys.origins"]),
        ],
    },
    SettingsPlace {
        page: "/mfa",
        tab: "",
        cards: &[
            (
                "mfa_everywhere",
                Open,
                &[
                    "settings.logins.requireMfa",
                    "settings.logins.twoFactorRoles",
                    "settings.logins.mailCodeAfterPassword",
                ],
            ),
            (
                "login_rule",
                FoldedUnlessSet,
                &["settings.require.level", "settings.require.mfaOutsideNetworks", "settings.require"],
            ),
        ],
    },
    SettingsPlace { page: "/look", tab: "", cards: &[("nav_look", Open, &["settings.branding"])] },
    SettingsPlace { page: "/domain", tab: "", cards: &[("domain_title", Open, &["settings.publicUrl"])] },
];

/// A setting of a tenant, as a search finds it.
#[derive(Debug, Serialize)]
pub struct SettingLink {
    /// The label of its field.
    pub label: &'static str,
    /// The title of its card.
    pub section: &'static str,
    /// Its name in the API, such as `settings.smtp.host`, and the fragment of its URL.
    pub name: &'static str,
    /// It opens the tab and the fold, and leads to the field.
    pub url: String,
}

/// The settings of a tenant that the console shows to a visitor with these rights, and the kinds of connections.
pub fn list_settings(language: Language, tenant: &str, rights: &AdminRights) -> Vec<SettingLink> {
    let (base, hidden) = (format!("/tenants/{}", segment(tenant)), hidden_fields(rights));
    // The table names the main fields of a card first.
    let mut fields: Vec<&FormField> = TENANT.iter().collect();
    fields.sort_by_cached_key(|field| {
        let cards = PLACES.iter().flat_map(|place| place.cards);
        cards.flat_map(|card| card.2).position(|path| field.is_within(path))
    });
    let mut links = Vec::new();
    for field in fields {
        let name = field.path.as_str();
        if matches!(field.control, FormControl::Remove) || hidden.contains(&name) {
            continue;
        }
        let Some((place, title)) = find_places(field).next() else { continue };
        let page = with_query(&format!("{base}{}", place.page), &[("tab", place.tab), ("unfold", title)]);
        links.push(SettingLink {
            label: field.text(language, ""),
            section: text(language, &format!("console_{title}")),
            name,
            url: format!("{page}#{name}"),
        });
    }
    links.extend(ConnectionKind::ALL.map(|kind| SettingLink {
        label: text(language, &format!("console_connection_{}", kind.name())),
        section: text(language, "console_logins_connections"),
        name: "connections",
        url: format!("{base}/logins#connections"),
    }));
    links
}

/// The cards that name the field, each by its place and its title. The first one shows it.
fn find_places(field: &FormField) -> impl Iterator<Item = (&'static SettingsPlace, &'static str)> {
    let cards = PLACES.iter().flat_map(|place| place.cards.iter().map(move |card| (place, card)));
    cards
        .filter(move |(_, card)| card.2.iter().any(|path| field.is_within(path)))
        .map(|(place, card)| (place, card.0))
}

/// The form of the page with this path below the tenant.
pub(crate) fn editor_for<'a>(visit: &'a Visit, page: &str) -> Editor<'a> {
    let mut editor = Editor::new(visit, &TENANT).without(&hidden_fields(visit.rights()));
    for place in PLACES.iter().filter(|place| place.page == page) {
        for &(title, fold, paths) in place.cards {
            editor = match fold {
                Open => editor.section(title, paths),
                Folded => editor.fold(title, paths),
                FoldedUnlessSet => editor.fold_unless_set(title, paths),
            };
        }
    }
    editor
}

/// The tab of Settings that has the card with this title.
pub(super) fn tab_of(title: &str) -> &'static str {
    PLACES.iter().find(|place| place.cards.iter().any(|card| card.0 == title)).map_or("", |place| place.tab)
}

/// The paths of the fields that the API refuses to a tenant's own administrators.
fn hidden_fields(rights: &AdminRights) -> Vec<&'static str> {
    if *rights == AdminRights::Installation {
        return Vec::new();
    }
    let patch_of = |path: &str| path.rsplit('.').fold(json!({}), |inner, name| json!({name: inner}));
    let paths = TENANT.iter().map(|field| field.path.as_str());
    let of_sys_admin = paths.filter(|&path| Tenant::patch_class(&patch_of(path)) == FieldClass::SysAdmin);
    // Only `sys:admin` can switch `checkAddress` off, and it switches itself on.
    of_sys_admin.chain(["settings.smtp.checkAddress"]).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_field_of_a_tenant_is_on_one_tab_of_one_page() {
        crate::built_in_languages().install();
        for field in TENANT.iter() {
            let places: BTreeSet<_> = find_places(field).map(|(place, _)| (place.page, place.tab)).collect();
            assert_eq!(places.len(), 1, "{}: {places:?}", field.path);
        }
    }
}
