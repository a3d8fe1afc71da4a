//! RSA keys that the leader makes ahead.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use hellojohn_api::operations::keys::RotationOptions;
use hellojohn_cluster::ControlPlane;
use hellojohn_control::documents::{Alg, KeySet};
use hellojohn_domain::runtime::rng::{OsRng, Rng};
use serde_json::json;

use crate::world::{Choice, World, context, slug};

#[tokio::test]
async fn a_new_tenant_takes_an_rsa_key_that_was_made_ahead() {
    let world = World::with_keys().await;
    let env = vec![("CLIENT_DEFAULTS", "compatible".to_owned())];
    let (services, _) = world.twin(&Choice { env, ..Choice::default() });
    let keys = &services.state.keys;
    let deadline = Instant::now() + Duration::from_secs(90);
    while keys.spare_key_count() < 4 {
        assert!(Instant::now() < deadline, "too few keys are made ahead");
        keys.tend_keys(world.plane.now()).await.unwrap();
        tokio::time::sleep(Duration::from_millis(20)).await;
    }

    let input = serde_json::from_value(json!({"settings": {"issuerMode": "path"}})).unwrap();
    Box::pin(services.state.control_plane.put_tenant(&context(), &slug("fresh"), input)).await.unwrap();
    assert!(world.plane.view().tenant(&slug("fresh")).unwrap().keys.active(Alg::Rs256).is_some());
    assert_eq!(keys.spare_key_count(), 3);

    world.lose_the_leader().await;
    keys.tend_keys(world.plane.now()).await.unwrap();
    assert_eq!(keys.spare_key_count(), 0);
    world.end().await;
}

/// Notes the number of global keys whenever random bytes are drawn, as they are for each new key.
#[derive(Debug)]
struct KeyCountingRng(ControlPlane, Mutex<BTreeSet<usize>>);

impl Rng for KeyCountingRng {
    fn fill(&self, out: &mut [u8]) {
        self.1.lock().unwrap().insert(self.0.whole_view().global_keys().keys().len());
        OsRng.fill(out);
    }
}

#[tokio::test]
async fn a_rotation_makes_all_keys_before_it_writes_one() {
    let world = World::with_keys().await;
    world.wait_for_newest_format().await;
    let second = RotationOptions { alg: Some(Alg::Es256), ..RotationOptions::default() };
    world.state.keys.rotate_keys(&context(), KeySet::Global, second).await.unwrap();
    let before = world.plane.view().global_keys().keys().len();

    let rng = Arc::new(KeyCountingRng(world.plane.clone(), Mutex::default()));
    let (services, _) = world.twin(&Choice { rng: Some(rng.clone()), ..Choice::default() });
    let all = RotationOptions::default();
    services.state.keys.rotate_keys(&context(), KeySet::Global, all).await.unwrap();
    assert!(world.plane.view().global_keys().keys().len() >= before + 2);
    assert_eq!(*rng.1.lock().unwrap(), BTreeSet::from([before]));
    world.end().await;
}
