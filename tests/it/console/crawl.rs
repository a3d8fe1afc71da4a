//! Follows the console's links, as each kind of administrator and in each language.

use std::collections::{BTreeSet, VecDeque};

use serde_json::json;
use url::Url;

use super::{CONSOLE, ROOT};
use crate::harness::markup::after;
use crate::roles::tenant_roles::{ADMIN, AUDITOR, SUPPORT};
use crate::sources::scim::Source;
use crate::world::World;
use crate::world::page_browser::PageBrowser;

async fn fill_tenant(world: &World) {
    let provider = json!({"kind": "oidc", "issuer": "https://okta.example", "clientId": "id",
        "clientSecret": "secret", "groupRoles": {"Staff": "editor"}});
    let directory = json!({"server": "ldaps://ldap.globex.example", "baseDn": "dc=globex",
        "bindDn": "cn=reader", "bindPassword": "secret", "domains": ["globex.example"]});
    let webhook = json!({"url": "https://crm.example", "events": ["user.deleted"],
        "secret": "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="});
    let settings = json!({"groups": {"staff": {"roles": ["editor"]}}, "socialProviders": {"okta": provider},
        "directories": {"globex-ldap": directory}, "webhooks": {"crm": webhook}});
    world.put_tenant("acme", json!({"settings": settings})).await;
    let api = json!({"resource": "https://wiki.example/mcp", "scopes": ["email"], "allow": ["staff"]});
    world.put_tenant("acme", json!({"settings": {"apis": {"wiki": api}}})).await;
    Source::new(world, "acme", "globex").await;
    let client = json!({"client_type": "confidential", "redirect_uris": ["https://wiki.example/cb"],
        "scopes": ["openid", "email"], "access": {"allow": ["staff"]}, "claim_sources": {"email": {"teams": "roles"}}});
    world.put_client("acme", "wiki", client).await;
    world
        .put_client("acme", "wiki", json!({"exceptions": {"redirect_uris": ["https://wiki.example/*"]}}))
        .await;
    world
        .set(json!({"provisioning": {"wiki": {"url": "https://wiki.example/scim", "token": "secret"}}}))
        .await;
    let ann = world.session("acme", "ann@example.com").await.claims().sub;
    world.change_role(&world.root(), &ann, json!({"add": ["staff"]})).await;
    world.stored_passkey(&ann, "Phone").await;
    world.set(json!({"organizations": {}})).await;
    world.put_globex_with_owner(&ann).await;
    world.set(json!({"attributes": {"desk": {"label": "Desk", "kind": "list"}}})).await;
    world.try_login("acme", "ann@example.com", "wrong wrong wrong").await;
}

/// What a link tries: its path with each of its parameters. Only the value of `tab` counts, and all changes are one path.
fn list_variants(url: &Url) -> Vec<(String, String)> {
    let path = if url.path().starts_with("/changes/") { "/changes/" } else { url.path() };
    let mut parameters: Vec<String> = url
        .query_pairs()
        .map(|(name, value)| if name == "tab" { format!("tab={value}") } else { name.into_owned() })
        .collect();
    if parameters.is_empty() {
        parameters.push(String::new());
    }
    parameters.into_iter().map(|parameter| (path.to_owned(), parameter)).collect()
}

/// The attributes and the content of each element with this name.
fn elements<'a>(html: &'a str, name: &str) -> Vec<(&'a str, &'a str)> {
    let (start, end) = (format!("<{name}"), format!("</{name}>"));
    let found = html.split(start.as_str()).skip(1).filter(|rest| rest.starts_with([' ', '>']));
    found.filter_map(|rest| rest.split(end.as_str()).next()?.split_once('>')).collect()
}

fn find_raw_controls(html: &str) -> Vec<String> {
    let mut faults = Vec::new();
    for (_, label) in [elements(html, "label"), elements(html, "legend")].concat() {
        // These boxes are named after scopes, groups and applications.
        let is_choice = label.contains("type=\"checkbox\"") && !label.contains("value=\"true\"");
        let mut texts = label.split('<').filter_map(|part| part.rsplit('>').next()).map(str::trim);
        let text = texts.find(|text| !text.is_empty()).unwrap_or_default();
        let is_name = text.chars().next().is_none_or(char::is_lowercase) && !text.contains(' ');
        if is_name && !is_choice {
            faults.push(format!("the label {text:?}"));
        }
    }
    let inputs = elements(html, "input").into_iter().filter(|(tag, _)| !tag.contains("type=\"hidden\""));
    let areas = elements(html, "textarea").into_iter().map(|(_, text)| text.trim().to_owned());
    let values = inputs.filter_map(|(tag, _)| after(tag, " value=\"")).chain(areas);
    faults.extend(values.filter(|value| value.starts_with(['{', '['])));
    faults
}

/// Returns what is wrong with the pages that the browser reaches.
async fn crawl(browser: &mut PageBrowser<'_>) -> Vec<String> {
    let mut queue = VecDeque::from([Url::parse(&format!("{CONSOLE}/tenants/acme/people")).unwrap()]);
    let (mut seen, mut faults) = (BTreeSet::new(), Vec::new());
    while let Some(url) = queue.pop_front() {
        let variants = list_variants(&url);
        let leaves = !url.as_str().starts_with(CONSOLE) || url.path().starts_with("/tenants/local");
        let switches_language = variants.iter().any(|(_, parameter)| parameter == "language");
        if leaves || switches_language || variants.iter().all(|variant| seen.contains(variant)) {
            continue;
        }
        seen.extend(variants);
        let page = browser.open(url.as_str()).await;
        let html = page.text();
        if page.answer.status == 303 {
            queue.push_back(url.join(page.answer.header("location").unwrap()).unwrap());
        } else if page.answer.status != 200 {
            faults.push(format!("{url}: {}", page.answer.status));
        }
        faults.extend(find_raw_controls(&html).iter().map(|fault| format!("{url}: {fault}")));
        let links = elements(&html, "a").into_iter().filter_map(|(tag, _)| after(tag, " href=\""));
        queue.extend(links.map(|link| url.join(&link).unwrap()));
    }
    assert!(seen.iter().any(|(path, _)| path == "/tenants/acme/groups/staff"), "{seen:?} {faults:?}");
    faults
}

fn email_of(role: &str) -> String {
    format!("{}@example.com", role.replace(':', "."))
}

/// Every link must open for this administrator, and no page may show a raw name or JSON.
async fn crawl_as(tenant: &str, email: &str) {
    let world = World::with_console().await;
    fill_tenant(&world).await;
    for role in [ADMIN, AUDITOR, SUPPORT] {
        world.holder_of(role).await;
    }
    let (mut browser, _) = world.in_console(tenant, email).await;
    for language in ["en", "es"] {
        browser.language = language;
        let faults = crawl(&mut browser).await;
        assert!(faults.is_empty(), "in {language}: {faults:#?}");
    }
    drop(browser);
    world.end().await;
}

#[tokio::test]
async fn every_link_opens_for_an_installation_administrator() {
    Box::pin(crawl_as("local", ROOT)).await;
}

#[tokio::test]
async fn every_link_opens_for_a_tenant_administrator() {
    Box::pin(crawl_as("acme", &email_of(ADMIN))).await;
}

#[tokio::test]
async fn every_link_opens_for_an_auditor() {
    Box::pin(crawl_as("acme", &email_of(AUDITOR))).await;
}

#[tokio::test]
async fn every_link_opens_for_support() {
    Box::pin(crawl_as("acme", &email_of(SUPPORT))).await;
}
