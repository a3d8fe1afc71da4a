//! The tiles of Connect, and the lines that it shows for one's own application.

use serde_json::Value;
use tokio::net::TcpListener;
use tokio::process::Command;

use crate::console::ROOT;
use crate::console::connections::stored;
use crate::harness::markup::unescaped;
use crate::roles::tenant_roles::AUDITOR;
use crate::world::page_browser::VisitedPage;
use crate::world::{ISSUER, World};

const CONNECT: &str = "/tenants/acme/connect";
const MANUAL: &str = include_str!("../../../../docs/connect/login-examples.md");

/// What the first copy button of a block of lines copies.
fn copied_lines(page: &VisitedPage) -> String {
    let text = page.text();
    let (_, block) = text.split_once("<pre data-copy").unwrap();
    unescaped(block.split_once('>').unwrap().1.split_once("</pre>").unwrap().0)
}

async fn paste_into_shell(lines: &str) -> String {
    let place = tempfile::tempdir().unwrap();
    let mut shell = Command::new("bash");
    shell.args(["-ec", lines]).current_dir(place.path()).env("no_proxy", "*");
    let output = shell.output().await.unwrap();
    assert!(output.status.success(), "{lines}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test]
async fn the_tiles_are_filtered_by_name_and_category() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    for (query, count) in [("q=GRAF", 1), ("q=nowhere", 0), ("category=data", 3)] {
        let page = root.visit(&format!("{CONNECT}?{query}")).await;
        page.says(200, "Grafana");
        let text = page.text();
        let tiles = text.split("<li data-words=").skip(1).filter_map(|tile| tile.split_once('>'));
        assert_eq!(tiles.filter(|(tag, _)| !tag.ends_with(" hidden")).count(), count, "{query}");
    }
    world.end().await;
}

#[tokio::test]
async fn the_curl_line_of_a_service_runs_as_pasted() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let page = format!("{CONNECT}/service");
    root.fill_in(&page, &[("name", "夜")]).await.says(422, "Client ID");
    let fields = [("name", "Nightly report"), ("admin_role", AUDITOR)];
    let made = root.fill_in(&page, &fields).await;
    made.says(200, "Nightly report is registered");
    made.says(200, "<dd>Auditor");
    assert!(!made.text().contains("Authorization endpoint"));
    assert_eq!(stored(&world, "/clients/nightly-report").await["admin_role"], AUDITOR);

    let (listener, router) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), world.router.clone());
    let line = copied_lines(&made).replace(ISSUER, &format!("http://{}", listener.local_addr().unwrap()));
    assert!(line.contains(" http://127.0.0.1:"), "{line}");
    let server = tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
    let tokens: Value = serde_json::from_str(&paste_into_shell(&line).await).unwrap();
    server.abort();
    let token = tokens["access_token"].as_str().unwrap();
    assert_eq!(world.get("/v1/admin/tenants/acme", token).await.status, 200);
    world.end().await;
}

/// The manual's tests run these programs. Here functions stand in for the tools, and print what they get.
#[tokio::test]
async fn an_own_application_gets_the_programs_of_the_manual_with_its_values() {
    const TOOLS: &str = r#"npm() { :; }
node() { echo "$CLIENT_ID $SITE ${CLIENT_SECRET:0:4}"; cat "$1"; }
npx() { grep PAGE settings.mjs; cat spa.mjs; }"#;
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    for (kind, url, settings) in [
        ("web", "http://localhost:4000/callback", "claude-web http://localhost:4000 hjs_"),
        ("spa", "http://localhost:4000/", r#"export const PAGE = "http://localhost:4000/""#),
    ] {
        // The name begins like that of a preset.
        let name = format!("Claude {kind}");
        let fields = [("name", name.as_str()), ("url", url), ("who", "everybody")];
        let made = root.fill_in(&format!("{CONNECT}/{kind}"), &fields).await;
        let printed = paste_into_shell(&format!("{TOOLS}\n{}", copied_lines(&made))).await;
        let (first_line, program) = printed.split_once('\n').unwrap();
        assert_eq!(first_line, settings);
        assert!(MANUAL.contains(&format!("```js {kind}.mjs\n{program}```")), "{program}");
        let client = stored(&world, &format!("/clients/claude-{kind}")).await;
        assert_eq!(client["post_logout_redirect_uris"][0], "http://localhost:4000/");
        let setup = root.visit(&format!("/tenants/acme/applications/claude-{kind}/setup")).await;
        setup.says(200, "Run an example program");
        assert!(!setup.text().contains("hjs_"));
    }
    world.end().await;
}
