//! RSA keys that the leader makes ahead.

use std::time::{Duration, Instant};

use hellojohn_control::documents::Alg;
use serde_json::json;

use crate::world::{Choice, World, context, slug};

#[tokio::test]
async fn a_new_tenant_takes_an_rsa_key_that_was_made_ahead() {
    let world = World::with_keys().await;
    let env = vec![("CLIENT_DEFAULTS", "compatible".to_owned())];
    let (services, _) = world.twin(&Choice { env, ..Choice::default() });
    let catalogue = &services.state.control_plane;
    let deadline = Instant::now() + Duration::from_secs(90);
    while catalogue.spare_key_count() < 4 {
        assert!(Instant::now() < deadline, "too few keys are made ahead");
        catalogue.tend_keys(world.plane.now()).await.unwrap();
        tokio::time::sleep(Duration::from_millis(20)).await;
    }

    let input = serde_json::from_value(json!({"settings": {"issuerMode": "path"}})).unwrap();
    Box::pin(catalogue.put_tenant(&context(), &slug("fresh"), input, &services.state.stores)).await.unwrap();
    assert!(world.plane.view().tenant(&slug("fresh")).unwrap().keys.active(Alg::Rs256).is_some());
    assert_eq!(catalogue.spare_key_count(), 3);

    world.lose_the_leader().await;
    catalogue.tend_keys(world.plane.now()).await.unwrap();
    assert_eq!(catalogue.spare_key_count(), 0);
    world.end().await;
}
