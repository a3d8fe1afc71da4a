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

/// Links that differ only in the values of their parameters, or in the id of a change, lead to the same kind of page.
fn kind_of(url: &Url) -> (String, BTreeSet<String>) {
    let path = if url.path().starts_with("/changes/") { "/changes/" } else { url.path() };
    (path.to_owned(), url.query_pairs().map(|(name, _)| name.into_owned()).collect())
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
        let kind = kind_of(&url);
        let leaves = !url.as_str().starts_with(CONSOLE) || url.path().starts_with("/tenants/local");
        if leaves || kind.1.contains("language") || !seen.insert(kind) {
            continue;
        }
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

#[tokio::test]
async fn every_link_opens_for_its_role_without_raw_names_or_json() {
    let world = World::with_console().await;
    fill_tenant(&world).await;
    let mut administrators = vec![("local", ROOT.to_owned())];
    for role in [ADMIN, AUDITOR, SUPPORT] {
        world.holder_of(role).await;
        administrators.push(("acme", format!("{}@example.com", role.replace(':', "."))));
    }
    for (tenant, email) in administrators {
        let (mut browser, _) = world.in_console(tenant, &email).await;
        for language in ["en", "es"] {
            browser.language = language;
            let faults = crawl(&mut browser).await;
            assert!(faults.is_empty(), "{email} in {language}: {faults:#?}");
        }
    }
    world.end().await;
}
