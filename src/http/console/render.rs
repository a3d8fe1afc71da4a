//! Renders the console's pages: a template with escaped values, in the frame that all pages share.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use hellojohn_service::{AdminRights, AdminTask, Error};
use hellojohn_texts::{self as texts, Language};
use minijinja::value::Serde;
use minijinja::{AutoEscape, Environment, UndefinedBehavior, context, escape_formatter};
use serde_json::{Value, json};

use super::Shown;
use super::api::{ApiProblem, segment};
use super::visit::VisitParts;
use crate::pages::hash_for_policy;
use crate::pages::language::RequestLanguage as _;
use crate::server::error::ApiError;

const STYLE: &str = include_str!("templates/style.css");
const SCRIPT: &str = include_str!("templates/console.js");
/// The beginning of the names of the console's texts. Templates leave it out.
const TEXT_PREFIX: &str = "console_";

macro_rules! templates {
    ($($name:literal),+ $(,)?) => { &[$(($name, include_str!(concat!("templates/", $name, ".html")))),+] };
}

const TEMPLATES: &[(&str, &str)] = templates![
    "access",
    "access_choice",
    "access_summary",
    "actor",
    "application",
    "applications",
    "audit",
    "change",
    "changes",
    "choose",
    "cluster",
    "cluster_live",
    "company",
    "connect",
    "connected",
    "editor",
    "events",
    "explain",
    "group",
    "group_choice",
    "groups",
    "import",
    "invitation",
    "keys",
    "layout",
    "link",
    "login",
    "look",
    "paging",
    "people",
    "person",
    "problem",
    "provider",
    "providers",
    "scope",
    "scopes",
    "secret",
    "step",
    "suggestions",
    "tenant",
    "tenants",
    "tested",
    "token",
    "trial",
    "values",
    "webhook",
    "webhooks",
];

static ENVIRONMENT: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut environment = Environment::new();
    // Answers of the API leave members out.
    environment.set_undefined_behavior(UndefinedBehavior::Chainable);
    environment.set_auto_escape_callback(|_| AutoEscape::Html);
    environment.add_filter("url", |text: String| segment(&text));
    // RFC 3339 to the second, for people.
    environment.add_filter("when", |time: Option<String>| {
        time.unwrap_or_default().replace('T', " ").chars().take(19).collect::<String>()
    });
    environment.set_formatter(
        |out, state, value| if value.is_none() { Ok(()) } else { escape_formatter(out, state, value) },
    );
    for (name, source) in TEMPLATES {
        if let Err(error) = environment.add_template(name, source) {
            tracing::error!(%error, name, "cannot render the template of a page");
        }
    }
    environment
});

impl VisitParts {
    /// Renders a template.
    pub(super) fn show(&self, template: &str, values: Value) -> Shown {
        self.show_again(template, values, None)
    }

    /// Renders a template, with the refusal of its form if there was one.
    pub(super) fn show_again(&self, template: &str, values: Value, problem: Option<&ApiProblem>) -> Shown {
        let language = self.requester.language;
        let texts: BTreeMap<&str, &str> = language
            .texts()
            .iter()
            .filter_map(|(name, text)| Some((name.strip_prefix(TEXT_PREFIX)?, *text)))
            .collect();
        let frame = context! { t => Serde(texts), style => STYLE, script => SCRIPT, problem => Serde(problem.map(|problem| &problem.body)) };
        let [values, around] =
            [values, self.around(language)].map(|values| minijinja::Value::from(Serde(values)));
        let template = ENVIRONMENT.get_template(template).map_err(Error::internal)?;
        let html = template.render(context! { ..values, ..around, ..frame }).map_err(Error::internal)?;
        // Browsers apply `form-action` to redirects too, and the login is at the issuer.
        let policy = format!(
            "default-src 'none'; style-src '{}'; script-src '{}'; connect-src 'self'; frame-src 'self'; form-action 'self' {}; frame-ancestors 'none'; base-uri 'none'",
            hash_for_policy(STYLE),
            hash_for_policy(SCRIPT),
            self.app().settings.server.public_url.url().origin().ascii_serialization(),
        );
        let headers = [
            (header::CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8")),
            (header::CONTENT_SECURITY_POLICY, HeaderValue::try_from(policy).map_err(Error::internal)?),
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
        let switch = Language::all().filter(|_| !self.is_post()).map(|of| {
            json!({"tag": of.tag(), "name": texts::text(of, "own_name"), "link": of.link_from(self.here())})
        });
        json!({
            "lang": language.tag(),
            "switch": switch.collect::<Vec<_>>(),
            "path": self.parts.uri.path(),
            "slug": if self.slug.is_empty() { rights.own_tenant().map_or("", |own| own.as_str()) } else { &self.slug },
            "id": self.id,
            "done": self.value("done"),
            "node": self.app().catalogue.plane().node().name(),
            "request_id": self.requester.request_id,
            "me": user.map(|user| login.map_or(user.principal.subject.as_str(), |login| login.user.label())),
            "form_token": user.map(|user| user.form_token),
            "is_person": login.is_some(),
            "my_tenant": login.map(|login| &login.session.tenant),
            "may": {
                "all": *rights == AdminRights::Installation,
                "manage": rights.may(AdminTask::Manage),
                "help": rights.may(AdminTask::HelpPeople),
                "read": rights.may(AdminTask::Read),
            },
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_template_is_there_and_names_texts_that_exist() {
        for (name, source) in TEMPLATES {
            assert!(ENVIRONMENT.get_template(name).is_ok(), "{name}");
            for part in source.split([' ', '(', '[']).filter_map(|word| word.strip_prefix("t.")) {
                let text: String =
                    part.chars().take_while(|c| c.is_ascii_alphanumeric() || *c == '_').collect();
                assert_ne!(
                    texts::text(Language::ENGLISH, &format!("{TEXT_PREFIX}{text}")),
                    "",
                    "{name}: {text}"
                );
            }
        }
    }
}
