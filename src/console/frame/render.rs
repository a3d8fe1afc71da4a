//! Renders the console's pages: a template with escaped values, in the frame that all pages share.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_http::pages::frame::language::RequestLanguage as _;
use hellojohn_http::pages::table::TABLE_TEMPLATE;
use hellojohn_http::server::error::ApiError;
use hellojohn_service::{AdminRights, AdminTask, Error};
use hellojohn_texts::{self as texts, Language};
use minijinja::value::{Object, Serde};
use minijinja::{AutoEscape, Environment, UndefinedBehavior, context, escape_formatter};
use serde::Serialize;
use serde_json::{Value, json};

use super::api::{ApiProblem, segment};
use super::assets::{POLICY, SCRIPT, STYLE};
use super::icons::icon;
use super::side_bar::SideBar;
use super::visit::VisitParts;
use crate::Shown;
use crate::forms::day_picker::split_day_and_time;

/// The beginning of the names of the console's texts. Templates leave it out.
const TEXT_PREFIX: &str = "console_";

macro_rules! templates {
    ($($name:literal),+ $(,)?) => { &[$(($name, include_str!(concat!("../templates/", $name, ".html")))),+] };
}

const TEMPLATES: &[(&str, &str)] = templates![
    "access_choice",
    "access_question",
    "access_summary",
    "allowed_applications",
    "allowed_users",
    "api_keys",
    "api_settings",
    "apis",
    "application",
    "application_access",
    "application_activity",
    "application_branding",
    "application_exceptions",
    "application_form",
    "application_preview",
    "application_provisioning",
    "application_setup",
    "application_tags",
    "application_users",
    "applications",
    "attribute_settings",
    "attributes",
    "audit",
    "audit_tabs",
    "branding_form",
    "bulk_changes",
    "change",
    "changes",
    "choices",
    "choose",
    "cluster",
    "cluster_live",
    "confirmation",
    "connect",
    "connect_access",
    "connect_saml",
    "connect_workload",
    "connected",
    "connection",
    "connection_lines",
    "connection_state",
    "connection_status",
    "connection_token",
    "connections",
    "day_picker",
    "debug_mails",
    "domain",
    "editor",
    "effect_sentences",
    "events",
    "exceptions",
    "explain",
    "explanation",
    "form",
    "group",
    "groups",
    "impersonate",
    "import",
    "import_undo",
    "instructions",
    "invite",
    "kept_form",
    "key_import",
    "keys",
    "layout",
    "link",
    "login",
    "login_onward",
    "login_rule",
    "logins",
    "look",
    "mfa",
    "mfa_rule",
    "new_group",
    "offers",
    "organization",
    "organization_connections",
    "organization_key",
    "organization_keys",
    "organization_new",
    "organization_overview",
    "organization_roles",
    "organizations",
    "organizations_off",
    "overview",
    "overview_figures",
    "panels",
    "people",
    "person",
    "person_access",
    "person_actions",
    "person_applications",
    "person_devices",
    "person_mails",
    "person_profile",
    "person_sessions",
    "person_terms",
    "picker",
    "picker_options",
    "problem",
    "provider",
    "provisioning_trial",
    "receipt",
    "recovery_link",
    "role_expiry",
    "role_name",
    "scope",
    "scopes",
    "search",
    "search_options",
    "secret",
    "sentence",
    "settings",
    "side_bar",
    "step",
    "tenant_database",
    "tenant_new",
    "tenant_texts",
    "tenants",
    "tested",
    "token",
    "trial",
    "trial_user",
    "user_action_fields",
    "user_action_outcome",
    "user_action_question",
    "user_action_skips",
    "user_state",
    "user_table",
    "values",
    "webhook",
    "webhook_settings",
    "webhook_state",
    "webhook_tabs",
    "webhooks",
];

/// The login page shows the same marks.
const PROVIDER_MARK: (&str, &str) =
    ("provider_mark", include_str!("../../http/pages/templates/provider_mark.html"));

/// The account page has the same fields.
const ATTRIBUTE_FIELDS: (&str, &str) =
    ("attribute_fields", include_str!("../../http/pages/templates/attribute_fields.html"));

static ENVIRONMENT: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut environment = Environment::new();
    // A condition may ask whether a value is there. Any other use of a missing value is an error.
    environment.set_undefined_behavior(UndefinedBehavior::SemiStrict);
    environment.set_auto_escape_callback(|_| AutoEscape::Html);
    environment.add_filter("url", |text: String| segment(&text));
    environment.add_filter("grouped", texts::group_digits);
    environment.add_filter("when", time_element);
    environment.add_filter("day_and_time", |text: String, zone: String| {
        minijinja::Value::from_iter(split_day_and_time(&text, &zone.parse().unwrap_or_default()))
    });
    environment.add_function("icon", icon);
    environment.set_formatter(
        |out, state, value| if value.is_none() { Ok(()) } else { escape_formatter(out, state, value) },
    );
    for (name, source) in
        TEMPLATES.iter().chain(&[PROVIDER_MARK, ATTRIBUTE_FIELDS, ("table", TABLE_TEMPLATE)])
    {
        if let Err(error) = environment.add_template(name, source) {
            tracing::error!(%error, name, "cannot render the template of a page");
        }
    }
    environment
});

/// A time of RFC 3339 in UTC as an element, which the script changes to local time.
fn time_element(time: &minijinja::Value) -> Result<minijinja::Value, minijinja::Error> {
    if time.is_none() {
        return Ok(time.clone());
    }
    let is_time = |text: &&str| text.chars().all(|c| c.is_ascii_digit() || "-T:".contains(c));
    let second = time.as_str().and_then(|text| text.get(..19)).filter(is_time);
    let second = second.ok_or(minijinja::ErrorKind::UndefinedError)?;
    let element = format!(r#"<time datetime="{second}Z">{} UTC</time>"#, second.replace('T', " "));
    Ok(minijinja::Value::from_safe_string(element))
}

/// The console's texts, which templates know as `t`.
#[derive(Debug)]
struct ConsoleTexts(Language);

impl Object for ConsoleTexts {
    fn get_value(self: &Arc<Self>, name: &minijinja::Value) -> Option<minijinja::Value> {
        let name = name.as_str()?;
        // The hosted pages share the texts of the table.
        let prefix = if name.starts_with("table_") { "" } else { TEXT_PREFIX };
        let text = texts::text(self.0, &format!("{prefix}{name}"));
        (!text.is_empty()).then(|| text.into())
    }
}

impl VisitParts {
    /// Renders a template.
    pub(crate) fn show(&self, template: &str, values: impl Serialize) -> Shown {
        self.show_again(template, values, None)
    }

    /// Renders a template, with the refusal of its form if there was one.
    pub(crate) fn show_again(
        &self,
        template: &str,
        values: impl Serialize,
        problem: Option<&ApiProblem>,
    ) -> Shown {
        self.render(template, Serde(values).into(), problem)
    }

    fn render(&self, template: &str, values: minijinja::Value, problem: Option<&ApiProblem>) -> Shown {
        let language = self.requester.language;
        let frame = context! {
            t => minijinja::Value::from_object(ConsoleTexts(language)),
            style => STYLE,
            script => SCRIPT.as_str(),
            problem => Serde(problem.map(|problem| &problem.body)),
            side_bar => Serde(SideBar::of(self)),
        };
        let around = minijinja::Value::from(Serde(self.around(language)));
        let template = ENVIRONMENT.get_template(template).map_err(Error::internal)?;
        let html = template.render(context! { ..values, ..around, ..frame }).map_err(Error::internal)?;
        let own_domain =
            Some(self.public_url()).filter(|url| url != self.app().settings.server.public_url.as_str());
        // Browsers apply `form-action` to redirects too, and the login is at the issuer.
        let policy = format!(
            "default-src 'none'; {}; connect-src 'self'; frame-src 'self'; form-action 'self' {}{}; frame-ancestors 'none'; base-uri 'none'",
            *POLICY,
            self.app().settings.server.public_url.url().origin().ascii_serialization(),
            own_domain.map_or_default(|url| format!(" {url}")),
        );
        let headers = [
            (header::CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8")),
            (
                header::CONTENT_SECURITY_POLICY,
                HeaderValue::from_bytes(policy.as_bytes()).map_err(Error::internal)?,
            ),
            // Without a referrer browsers send `Origin: null` with forms.
            (header::REFERRER_POLICY, HeaderValue::from_static("same-origin")),
        ];
        Ok((problem.map_or(StatusCode::OK, |problem| problem.status), headers, html).into_response())
    }

    /// The page in place of one that cannot be shown.
    pub(super) fn show_problem(&self, problem: &ApiProblem) -> Response {
        self.show_again("problem", json!({}), Some(problem)).unwrap_or_else(|_| {
            ApiError::from(Error::internal("cannot render the page of a problem")).into_response()
        })
    }

    /// The values of the frame.
    fn around(&self, language: Language) -> Value {
        let (rights, user) = (self.rights(), self.user.as_ref());
        let login = user.and_then(|user| user.login.as_ref());
        // The answer to a form may hold a secret that is shown once.
        let switch = Language::of_console().filter(|_| !self.is_post()).map(|of| {
            json!({"tag": of.tag(), "name": texts::text(of, "own_name"), "link": of.link_from(self.here())})
        });
        json!({
            "lang": language.tag(),
            "day_zone": self.calendar().zone.to_string(),
            "switch": switch.collect::<Vec<_>>(),
            "path": self.parts.uri.path(),
            "slug": if self.slug.is_empty() { rights.own_tenant().map_or("", |own| own.as_str()) } else { &self.slug },
            "id": self.id,
            // A form that comes again is posted to the URL that told of the last success.
            "done": if self.is_post() { "" } else { self.value("done") },
            "confirmed": self.read_confirmation(),
            "new_names": self.new_names(),
            "unknown_names": self.unknown_names.get().unwrap_or(&BTreeMap::new()),
            "node": self.app().control_plane.plane().node().name(),
            "request_id": self.requester.request_id,
            "me": user.map(|user| login.map_or(user.principal.subject.as_str(), |login| login.user.label())),
            "form_token": user.map(|user| user.form_token.to_string()),
            "is_person": login.is_some(),
            "my_tenant": login.map(|login| &login.session.tenant),
            "my_account": login.map(|login| format!("{}/t/{}/account", self.app().public_url_of(&login.session.tenant), login.session.tenant)),
            "may": {
                "all": *rights == AdminRights::Installation,
                "manage": rights.may(AdminTask::Manage),
                "manage_users": rights.may(AdminTask::ManageUsers),
                "help": rights.may(AdminTask::HelpUsers),
                "read": rights.may(AdminTask::Read),
                "see_debug_mails": self.sees_debug_mails(),
            },
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_value_is_an_error() {
        let render = |source| ENVIRONMENT.render_str(source, Serde(json!({"user": {"name": null}})));
        assert_eq!(render("{{ user.name }}{{ user.name|when }}").unwrap(), "");
        for source in [
            "{{ user.nmae }}",
            "{{ user.at|when }}",
            "{% for _ in user.roles %}{% endfor %}",
            "{{ icon('x') }}",
        ] {
            assert!(render(source).is_err(), "{source}");
        }
    }

    #[test]
    fn every_template_is_there_and_names_texts_that_exist() {
        crate::built_in_languages().install();
        for (name, source) in TEMPLATES {
            assert!(ENVIRONMENT.get_template(name).is_ok(), "{name}");
            for part in source.split([' ', '(', '[']).filter_map(|word| word.strip_prefix("t.")) {
                let text: String =
                    part.chars().take_while(|c| c.is_ascii_alphanumeric() || *c == '_').collect();
                let texts = Arc::new(ConsoleTexts(Language::ENGLISH));
                assert!(texts.get_value(&text.as_str().into()).is_some(), "{name}: {text}");
            }
        }
    }
}
