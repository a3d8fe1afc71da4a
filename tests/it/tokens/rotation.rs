//! Key rotation while tokens are issued and relying parties cache the key set.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hellojohn_api::operations::keys::RotationOptions;
use hellojohn_control::documents::{Alg, KeySet};
use serde_json::json;

use crate::harness::stand_ins::relying_party::RelyingParty;
use crate::world::{PASSWORD, TokenPair, World, call, context, part};

/// How long relying parties cache the key set, in seconds.
const KEPT: u32 = 300;
/// Lifetime of a token, in seconds.
const LIFE: u32 = 600;
/// Interval at which tokens are issued and a relying party fetches the keys, in seconds.
const STEP: u32 = 30;
/// Seconds between two rotations. A new key must sign before the next rotation.
const ROTATED_EVERY: u32 = 360;
/// Rotations per key.
const ROTATIONS: usize = 4;

/// Results for the tokens of an algorithm.
#[derive(Default)]
struct VerificationCounts {
    kids: BTreeSet<String>,
    issued: usize,
    /// Valid tokens that a relying party could not verify.
    unverified: usize,
}

struct IssuedToken {
    alg: Alg,
    text: String,
    dies: Duration,
}

/// Rotates the keys of every algorithm repeatedly while relying parties verify tokens.
async fn rotated(prepublish_seconds: u32) -> BTreeMap<Alg, VerificationCounts> {
    let world = World::with_keys().await;
    world.register("acme", "ann@example.com").await;
    let mut sessions = Vec::new();
    for alg in Alg::ALL {
        let name = alg.as_str().to_lowercase();
        let client = json!({"scopes": ["openid"], "access_ttl_seconds": LIFE,
            "id_token_signed_response_alg": alg, "access_token_signed_response_alg": alg});
        world.put_client("acme", &name, client).await;
        let body =
            json!({"tenant_id": "acme", "client_id": name, "email": "ann@example.com", "password": PASSWORD});
        sessions.push((alg, TokenPair::of(&world.post("/v1/auth/login", &body).await).refresh));
    }
    let kept = Duration::from_secs(KEPT.into());
    let first = world.key_set().await;
    let phases = (0..KEPT / STEP).map(|phase| Duration::from_secs((phase * STEP).into()));
    let mut parties: Vec<RelyingParty> = phases.map(|until| RelyingParty::new(kept, &first, until)).collect();
    let mut tallies: BTreeMap<Alg, VerificationCounts> = BTreeMap::new();
    let mut issued: Vec<IssuedToken> = Vec::new();
    for time in (0..=ROTATED_EVERY * 5).step_by(STEP as usize) {
        let now = Duration::from_secs(time.into());
        issued.retain(|token| now < token.dies);
        let set = world.key_set().await;
        for party in parties.iter_mut().filter(|party| party.asks(now)) {
            party.learn(&set, now);
            for token in issued.iter().filter(|token| !party.verifies(&token.text)) {
                tallies.entry(token.alg).or_default().unverified += 1;
            }
        }
        // The worst moment: a relying party has just fetched the keys.
        world.tend_keys().await;
        for alg in Alg::ALL.into_iter().filter(|_| time % ROTATED_EVERY == 0) {
            let grace_seconds = Some(LIFE);
            let rotation = RotationOptions {
                alg: Some(alg),
                grace_seconds,
                prepublish_seconds,
                ..RotationOptions::default()
            };
            world.state.keys.rotate_keys(&context(), KeySet::Global, rotation).await.unwrap();
        }
        for (alg, refresh) in &mut sessions {
            let answer = world.refresh(refresh).await;
            let tokens = TokenPair::of(&answer);
            let id = answer.json()["id_token"].as_str().unwrap().to_owned();
            let tally = tallies.entry(*alg).or_default();
            for text in [tokens.access, id] {
                let header = part(&text, 0);
                assert_eq!(header["alg"], alg.as_str());
                tally.kids.insert(header["kid"].as_str().unwrap().to_owned());
                tally.issued += 1;
                tally.unverified += parties.iter().filter(|party| !party.verifies(&text)).count();
                issued.push(IssuedToken { alg: *alg, text, dies: now + Duration::from_secs(LIFE.into()) });
            }
            *refresh = tokens.refresh;
        }
        world.clock.advance(Duration::from_secs(STEP.into()));
    }
    world.end().await;
    for (alg, tally) in &tallies {
        assert!(tally.kids.len() > ROTATIONS && tally.issued > 100, "{alg:?}: {} tokens", tally.issued);
    }
    tallies
}

impl World {
    async fn key_set(&self) -> Vec<u8> {
        self.send(call("GET", "/.well-known/jwks.json", None, "")).await.body.to_vec()
    }
}

/// Keys are published before they sign for as long as key sets are cached, and kept for as long as tokens live.
#[tokio::test]
async fn relying_parties_can_verify_every_token_during_rotations() {
    for (alg, tally) in rotated(KEPT).await {
        assert_eq!(tally.unverified, 0, "{alg:?}: of {} tokens", tally.issued);
    }
}

/// Shows that the test above can fail: relying parties with a cached key set do not know a key that signs at once.
#[tokio::test]
async fn without_prepublishing_relying_parties_fail_to_verify() {
    for (alg, tally) in rotated(0).await {
        assert!(tally.unverified > 0, "{alg:?}: of {} tokens", tally.issued);
    }
}
