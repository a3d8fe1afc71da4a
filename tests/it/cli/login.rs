//! `hellojohn login` and `hellojohn logout` against a node on a socket.

use std::os::unix::fs::PermissionsExt as _;
use std::process::Stdio;
use std::time::Duration;

use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;
use tokio::time::timeout;

use super::import::{ran_with, serve};
use crate::harness::process::BINARY;
use crate::world::World;

const PATIENCE: Duration = Duration::from_secs(90);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_administrator_logs_the_command_line_in_with_a_browser() {
    let world = World::with_apps().await;
    let (admin, home) = (world.admin().await, tempfile::tempdir().unwrap());
    let (url, _) = serve(world.router.clone(), &[]).await;
    let env = [("HOME", home.path().to_str().unwrap())];
    let run = async |line: &str| ran_with(&url, home.path(), line, &env).await;

    let unprepared = run("hellojohn login").await;
    let remedy = unprepared.err.split_once("run once: ").unwrap().1.lines().next().unwrap();
    for line in remedy.split(" && ") {
        let done = ran_with(&url, home.path(), line, &[("HELLOJOHN_BEARER", admin.as_str())]).await;
        assert_eq!(done.code, 0, "{line}: {}", done.err);
    }

    let mut login = Command::new(BINARY);
    login
        .args(["login", "--output", "json", "--url", url.as_str()])
        .env_clear()
        .envs(env)
        .current_dir(home.path());
    let mut login = login.stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
    let mut notes = BufReader::new(login.stderr.take().unwrap()).lines();
    let note = timeout(PATIENCE, notes.next_line()).await.unwrap().unwrap().unwrap();
    let mut browser = world.visitor();
    let page = browser.open("/login?tenant_id=local").await;
    browser.submit_login(&page, "root@example.com").await;
    let found = browser
        .open(note.split(' ').find_map(|word| word.strip_prefix("http://localhost:8080")).unwrap())
        .await;
    let asked = browser.go_on(&found).await;
    let question = browser.follow(&asked).await;
    browser.submit(&question, &[("answer", "allow")]).await;
    let output = timeout(PATIENCE, login.wait_with_output()).await.unwrap().unwrap();
    let result: Value = serde_json::from_slice(&output.stdout).unwrap();
    let file = result["file"].as_str().unwrap();
    assert_eq!(std::fs::metadata(file).unwrap().permissions().mode() & 0o077, 0);

    let (one, other) = tokio::join!(run("hellojohn admin tenants list"), run("hellojohn whoami"));
    assert_eq!((one.code, other.code), (0, 0), "{} {}", one.err, other.err);
    let (elsewhere, _) = serve(world.router.clone(), &[]).await;
    assert_eq!(ran_with(&elsewhere, home.path(), "hellojohn admin ping", &env).await.code, 3);

    let copy = std::fs::read(file).unwrap();
    assert_eq!(run("hellojohn logout").await.code, 0);
    assert!(run("hellojohn admin ping").await.err.contains("needs credentials"));
    std::fs::write(file, copy).unwrap();
    assert!(run("hellojohn admin ping").await.err.contains("the stored login has ended"));
    world.end().await;
}
