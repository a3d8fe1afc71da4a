//! The tabs with an application's fields.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::console::ROOT;
use crate::console::connections::stored;
use crate::world::World;
use crate::world::page_browser::VisitedPage;

const APPLICATIONS: &str = "/tenants/acme/applications";
const TABS: [&str; 5] = ["", "/login", "/tokens", "/protocol", "/exceptions/settings"];

fn fields_on(page: &VisitedPage) -> BTreeSet<String> {
    assert_eq!(page.answer.status, 200, "{}", page.url);
    page.hidden().iter().filter_map(|(name, _)| name.strip_prefix("was.")).map(str::to_owned).collect()
}

#[tokio::test]
async fn the_settings_of_a_web_application_open_with_at_most_15_fields() {
    let world = World::with_console().await;
    world.set(json!({"organizations": {}})).await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    for kind in ["web", "grafana"] {
        let client_id = format!("my-{kind}");
        let fields =
            [("client_id", client_id.as_str()), ("url", "https://app.example"), ("who", "everybody")];
        root.fill_in(&format!("/tenants/acme/connect/{kind}"), &fields).await.says(200, "is registered");
        let client =
            world.get(&format!("/v1/admin/tenants/acme/clients/{client_id}"), &world.root()).await.json();
        assert_eq!(client["client_type"], "confidential", "{kind}");
        let text = root.visit(&format!("{APPLICATIONS}/{client_id}")).await.text();
        let main = text.split_once("<main").unwrap().1.split_once("</main>").unwrap().0;
        let count = |tag: &str| main.matches(tag).count();
        let controls = count("<input") + count("<select") + count("<textarea") - count("type=\"hidden\"");
        assert!((5..=15).contains(&controls), "{kind}: {controls}");
        assert_eq!(count("<details"), 0, "{kind}");
    }
    world.end().await;
}

#[tokio::test]
async fn only_a_new_mobile_application_accepts_its_previous_refresh_token() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    for (kind, url) in [("mobile", "com.example.shop:/callback"), ("spa", "https://app.example")] {
        let (page, name) = (format!("/tenants/acme/connect/{kind}"), "accept_previous_refresh_token");
        let form = root.visit(&page).await.text();
        let is_checked = form.split(['<', '>']).any(|tag| tag.contains(name) && tag.contains(" checked"));
        let mut fields = vec![("client_id", kind), ("url", url), ("who", "everybody")];
        fields.extend(is_checked.then_some((name, "true")));
        root.fill_in(&page, &fields).await.says(200, "is registered");
        let client = world.get(&format!("/v1/admin/tenants/acme/clients/{kind}"), &world.root()).await.json();
        assert_eq!(client["accept_previous_refresh_token"] == true, kind == "mobile", "{client}");
    }
    world.end().await;
}

#[tokio::test]
async fn an_application_shows_the_fields_of_its_kind_and_those_that_are_set() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let service = json!({"client_type": "confidential", "grant_types": ["client_credentials"]});
    let web = json!({"client_type": "confidential", "redirect_uris": ["https://app.example/back"]});
    let saml = json!({"saml": {"entity_id": "urn:wiki", "acs_urls": ["https://wiki.example/acs"]}});
    let site = json!({"proxy": {"origins": ["https://site.example"]}});
    let agent = json!({"open_registration": true, "redirect_uris": ["http://127.0.0.1"]});
    let spa = json!({"allowed_origins": ["https://app.example"]});
    let mobile = json!({"redirect_uris": ["com.example.app:/back"]});
    let device = json!({"grant_types": ["device_code"]});
    for (name, client, kind, own, foreign) in [
        ("shop", web, "Web application", "redirect_uris", "proxy.origins"),
        ("spa", spa, "Single-page application", "allowed_origins", "metadata_url"),
        ("mobile", mobile, "Mobile or desktop app", "redirect_uris", "admin_role"),
        ("robot", service, "Service", "admin_role", "redirect_uris"),
        ("wiki", saml, "SAML application", "saml.acs_urls", "redirect_uris"),
        ("site", site, "Site behind a proxy", "proxy.origins", "allowed_origins"),
        ("agent", agent, "MCP agent", "metadata_url", "saml.entity_id"),
        ("tv", device, "Device or command line", "logo_uri", "redirect_uris"),
    ] {
        world.put_client("acme", name, client).await;
        let page = root.visit(&format!("{APPLICATIONS}/{name}")).await;
        page.says(200, &format!("{kind} <span"));
        let fields = fields_on(&page);
        assert!(fields.contains(own) && !fields.contains(foreign), "{name}: {fields:?}");
    }
    root.visit(APPLICATIONS).await.says(200, "MCP agent");
    let text = root.visit(&format!("{APPLICATIONS}/mobile")).await.text();
    assert!(text.find("was.redirect_uris").unwrap() < text.find("was.metadata_url").unwrap());

    let robot = format!("{APPLICATIONS}/robot");
    let before = root.visit(&robot).await.text();
    assert!(!before.contains(">Login</a>") && !before.contains(">Access</a>"));
    let unusual =
        json!({"logo_uri": "https://robot.example/logo", "first_party": true, "access": {"allow": []}});
    world.put_client("acme", "robot", unusual).await;
    let page = root.visit(&robot).await;
    assert!(fields_on(&page).contains("logo_uri"));
    page.says(200, ">Login</a>");
    page.says(200, ">Access</a>");
    let login = fields_on(&root.visit(&format!("{robot}/login")).await);
    assert_eq!(Vec::from_iter(login), ["first_party"]);
    world.end().await;
}

#[tokio::test]
async fn saving_one_tab_changes_no_field_of_another() {
    let world = World::with_console().await;
    let client = json!({"client_type": "confidential", "redirect_uris": ["https://app.example/back"],
        "saml": {"entity_id": "urn:app", "acs_urls": ["https://app.example/acs"], "strict_requests": true},
        "proxy": {"origins": ["https://site.example"]}, "first_party": true, "ends_with_session": true,
        "require_dpop": true, "two_factor_roles": ["finance"], "access": {"allow": ["finance"]},
        "exceptions": {"short_secret": true}});
    world.put_client("acme", "app", client).await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let read = async || -> Value {
        let mut client = stored(&world, "/clients/app").await;
        let members = client.as_object_mut().unwrap();
        members.retain(|name, _| !["revision", "version", "updated_at"].contains(&name.as_str()));
        client
    };
    let (before, mut pages) = (read().await, Vec::new());
    for tab in TABS {
        pages.push(root.visit(&format!("{APPLICATIONS}/app{tab}")).await);
    }
    for (tab, page) in TABS.into_iter().zip(&pages) {
        // Another tab's field without its control would be cleared, or switched off.
        let others = pages.iter().filter(|other| other.url != page.url);
        let mut foreign: Vec<(String, String)> = others.flat_map(VisitedPage::hidden).collect();
        foreign.retain(|(name, _)| name.starts_with("was."));
        assert!(foreign.iter().all(|(name, _)| !fields_on(page).contains(&name["was.".len()..])), "{tab}");
        let foreign: Vec<(&str, &str)> = foreign.iter().map(|(name, was)| (&**name, &**was)).collect();
        let saved = root.fill_in(&format!("{APPLICATIONS}/app{tab}"), &foreign).await;
        assert_eq!(saved.answer.status, 200, "{tab}: {}", saved.text());
        assert_eq!(read().await, before, "{tab}");
    }
    world.end().await;
}

#[tokio::test]
async fn one_tab_has_the_real_login_and_the_preview() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    world.put_client("acme", "shop", json!({})).await;
    root.visit(&format!("{APPLICATIONS}/shop/preview")).await.says(200, "Create test user");
    world.register("acme", "ann@example.com").await;
    for (name, client, has_trial, has_preview) in [
        ("shop", json!({}), true, true),
        ("tv", json!({"grant_types": ["device_code"]}), false, true),
        ("robot", json!({"client_type": "confidential", "grant_types": ["client_credentials"]}), true, false),
    ] {
        world.put_client("acme", name, client).await;
        let page = root.visit(&format!("{APPLICATIONS}/{name}/preview")).await;
        page.says(200, "aria-current=\"page\">Try it<");
        let has = ["Start test", "Show preview"].map(|words| page.text().contains(words));
        assert_eq!(has, [has_trial, has_preview], "{name}");
    }
    root.visit(&format!("{APPLICATIONS}/robot/try")).await.says(200, "aria-current=\"page\">Try it<");
    world.end().await;
}

#[tokio::test]
async fn connect_asks_for_the_organization_in_tokens_where_the_tenant_has_organizations() {
    const LABEL: &str = "Organization in tokens";
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    assert!(!root.visit("/tenants/acme/connect/web").await.text().contains(LABEL));
    world.set(json!({"organizations": {}})).await;
    assert!(!root.visit("/tenants/acme/connect/service").await.text().contains(LABEL));
    for kind in ["spa", "grafana", "proxy"] {
        let connect = format!("/tenants/acme/connect/{kind}");
        let form = root.visit(&connect).await;
        form.says(200, LABEL);
        let fields = [
            ("client_id", kind),
            ("url", "https://app.example"),
            ("who", "everybody"),
            ("organizations", "required"),
        ];
        root.send_to(&connect, &form, &fields).await;
        assert_eq!(stored(&world, &format!("/clients/{kind}")).await["organizations"], "required", "{kind}");
    }
    world.end().await;
}
