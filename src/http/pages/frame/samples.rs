//! A tenant's pages with made-up values, for the console's preview of texts.

use axum::response::Response;
use hellojohn_control::Slug;
use hellojohn_service::Result;
use hellojohn_service::oauth::{OAuthService, TenantHint};
use hellojohn_texts::{Language, fill_places, tenant_text, text};
use minijinja::{Value, context};

use super::html_page::HtmlPage;

/// The page `name` of `PAGE_TEXTS`, except the login page, which needs no made-up values.
///
/// # Errors
/// `tenant_not_found`; `internal` for another name.
pub fn sample_page(oauth: &OAuthService, tenant: Slug, name: &str, language: Language) -> Result<Response> {
    let hosted = oauth.find_page_tenant(&TenantHint { path: Some(tenant), ..TenantHint::default() }, None)?;
    let settings = &hosted.document().settings;
    let title = if name == "invitation" { "welcome_title".to_owned() } else { format!("{name}_title") };
    let title = fill_places(tenant_text(&settings.texts, language, &title), &[("client", "Wiki")]);
    let nothing: Vec<Value> = Vec::new();
    let values = context! {
        action => "",
        login => "",
        csrf_token => "",
        token => "",
        invitation_token => "",
        email => "ann@example.com",
        given_name => "Ann",
        family_name => "",
        client => "Wiki",
        welcome_to => "Wiki",
        by_password => true,
        by_address => true,
        providers => nothing.clone(),
        scopes => vec![context! { icon => "identity", words => text(language, "scope_openid") }],
        apis => nothing.clone(),
        wrong => context! { email => "", password => "" },
        attributes => context! { fields => nothing },
        totp => true,
        trust_life => text(language, "days_other").replace("{n}", "30"),
        version => settings.terms.as_ref().map_or("1", |terms| terms.version.as_str()),
        terms_url => "",
    };
    HtmlPage::new(language, Some(&hosted), &title).show(&format!("{name}.html"), values)
}
