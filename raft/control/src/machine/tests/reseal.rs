//! New master keys.

use std::collections::BTreeMap;

use serde_json::json;

use super::support::{raised, slug, tenant_set};
use crate::format::{ACCESS_FORMAT, APPLICATIONS_FORMAT};
use crate::{Command, FinishedReseal, Reject, ResealedValue, Sealed};

fn sealed(text: &str) -> Sealed {
    Sealed::parse(text).unwrap()
}

fn reseal(tenant: &str, old: &str) -> Command {
    let (owner, replaces) = (tenant_set(tenant), sealed(old).digest());
    Command::Reseal { values: vec![ResealedValue { owner, replaces, sealed: sealed("GCMV1:new:a") }] }
}

#[test]
fn a_reseal_keeps_a_secret_that_was_changed_in_the_meantime() {
    let refused = raised(&[APPLICATIONS_FORMAT]).run(reseal("acme", "GCMV1:old:a"));
    assert!(matches!(refused, Err(Reject::UpgradePending { .. })));
    let mut bench = raised(&[ACCESS_FORMAT]);
    bench.tenant("acme", json!({"settings": {"userStore": {"dsn": "GCMV1:old:a"}}}));
    let before = bench.hash();
    bench.run(reseal("acme", "GCMV1:old:earlier")).unwrap();
    bench.run(reseal("deleted", "GCMV1:old:a")).unwrap();
    assert_eq!(bench.hash(), before);
    bench.run(reseal("acme", "GCMV1:old:a")).unwrap();
    let view = bench.view();
    let secrets: Vec<_> = view.tenant(&slug("acme")).unwrap().tenant.settings.secrets().collect();
    assert_eq!(secrets, [&sealed("GCMV1:new:a")]);
}

#[test]
fn a_later_reseal_loses_no_key_of_recovery_codes() {
    let mut bench = raised(&[ACCESS_FORMAT]);
    for former in ["first", "second"] {
        let recovery_keys = BTreeMap::from([(former.to_owned(), sealed("GCMV1:new:a"))]);
        let reseal = FinishedReseal { signing: "s".to_owned(), secretbox: "new".to_owned(), recovery_keys };
        bench.run(Command::FinishReseal { reseal }).unwrap();
    }
    assert_eq!(bench.view().finished_reseal().unwrap().recovery_keys.len(), 2);
}
