//! `ADMIN_UI_DIR`: the operator's own application in place of the console.

use hellojohn::boot::console_service;

use super::{CONSOLE, with_console};
use crate::world::answer::send_unchecked;
use crate::world::{World, call};

#[tokio::test]
async fn own_files_are_served_and_their_origin_calls_the_api_without_cookies() {
    let root = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(root.path().join("ui/assets")).unwrap();
    for (name, content) in [
        ("ui/index.html", "the app"),
        ("ui/assets/app.js", "start()"),
        ("ui/.env", "hidden"),
        ("beside", "hidden"),
    ] {
        std::fs::write(root.path().join(name), content).unwrap();
    }
    let mut choice = with_console();
    choice.env.push(("ADMIN_UI_DIR", root.path().join("ui").to_str().unwrap().to_owned()));
    let world = World::with(choice).await;
    let files = console_service(&world.services).unwrap().router().clone();
    let get = async |router, path: &str, header: (&'static str, &str)| {
        let mut request = call("GET", path, None, "");
        request.headers_mut().insert(header.0, header.1.parse().unwrap());
        send_unchecked(router, request).await
    };
    for page in ["/", "/cluster", "/people/ann@example.com"] {
        let answer = get(&files, page, ("accept", "text/html")).await;
        assert_eq!(answer.text(), "the app", "{page}");
        assert!(answer.header("content-security-policy").unwrap().contains("frame-ancestors 'none'"));
    }
    assert_eq!(
        get(&files, "/assets/app.js", ("accept", "*/*")).await.header("content-type"),
        Some("text/javascript")
    );
    for missing in
        ["/assets/gone.js", "/.env", "/%2eenv", "/../beside", "/assets/..%2f..%2fbeside", "//assets"]
    {
        assert_eq!(get(&files, missing, ("accept", "*/*")).await.status, 404, "{missing}");
    }
    let called = get(&world.router, "/v1/admin/ping", ("origin", CONSOLE)).await;
    assert_eq!(called.header("access-control-allow-origin"), Some(CONSOLE));
    assert_eq!(called.header("access-control-allow-credentials"), None);
    world.end().await;
}
