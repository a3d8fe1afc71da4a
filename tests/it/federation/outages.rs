//! Providers that are slow, unreachable, or change their keys.

use std::time::Duration;

use serde_json::json;

use super::START;
use crate::harness::stand_ins::silent_server::SilentServer;
use crate::oauth::value;
use crate::world::World;

/// A token that no known key fits makes the node fetch the keys again.
#[tokio::test]
async fn a_provider_may_change_its_keys() {
    let (world, provider) = World::with_provider().await;
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    provider.rotate();
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    // A new key under the same name.
    provider.rotate();
    // The keys are fetched again at most once in ten seconds.
    assert_eq!(world.visitor().through(&provider, START).await.problem(), "provider_failed");
    world.clock.advance(Duration::from_secs(10));
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    world.end().await;
}

/// Cached keys work while the provider's keys cannot be fetched.
#[tokio::test]
async fn keys_that_are_known_outlive_a_failure_to_fetch_them() {
    let (world, provider) = World::with_provider().await;
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    world.clock.advance(Duration::from_secs(10));
    provider.set(|manner| {
        manner.header = json!({"kid": "unknown"});
        manner.hides_keys = true;
    });
    assert_eq!(world.visitor().through(&provider, START).await.problem(), "provider_failed");
    provider.set(|manner| manner.header = json!({}));
    assert_eq!(world.visitor().through(&provider, START).await.answer.status, 200);
    world.end().await;
}

/// A provider that does not answer is given up after a few seconds. No database connection is held meanwhile, and the person
/// returns to the login page.
#[tokio::test]
async fn a_provider_that_keeps_silent_is_given_up() {
    let (world, provider) = World::with_provider().await;
    provider.set(|manner| manner.silent = true);
    let begun = std::time::Instant::now();
    let mut ann = world.visitor();
    let nothing = ann.through(&provider, START).await;
    assert_eq!(nothing.problem(), "provider_failed");
    assert!(begun.elapsed() < Duration::from_secs(15), "{:?}", begun.elapsed());
    let page = ann.follow(&nothing).await;
    assert!(page.text().contains("isn't responding properly"), "{}", page.text());
    assert!(page.text().contains("Continue with corp") && page.text().contains("type=\"password\""));
    world.end().await;
}

/// An unreachable provider gives an error at the start, to browsers and applications.
#[tokio::test]
async fn a_dead_provider_is_told_of() {
    let (world, mut provider) = World::with_provider().await;
    provider.die().await;
    let mut ann = world.visitor();
    assert_eq!(ann.open(START).await.problem(), "provider_failed");
    let start = format!("{START}&state=s&redirect_uri={}", super::CALLBACK);
    let sent = crate::oauth::sent(&ann.open(&start).await.answer);
    assert_eq!((value(&sent, "error"), value(&sent, "state")), (Some("provider_failed"), Some("s")));
    world.end().await;
}

/// Strangers cannot fill the node with requests that wait for a provider: one request fetches for all, few wait for it, and after a
/// failure there is a pause.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_provider_that_hangs_is_asked_once() {
    let (world, _provider) = World::with_provider().await;
    let silence = SilentServer::start().await;
    let issuer = format!("http://127.0.0.1:{}", silence.port);
    world.put_tenant("acme", json!({"settings": {"socialProviders": {"corp": {"issuer": issuer}}}})).await;
    let start = async || world.visitor().open(START).await.problem();
    let all = futures::future::join_all((0..60).map(|_| start())).await;
    assert!(all.iter().all(|problem| problem == "provider_failed"), "{all:?}");
    assert_eq!(silence.most(), 1);
    world.end().await;
}
