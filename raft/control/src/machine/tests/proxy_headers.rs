//! The headers of forward auth, and the attributes that fill them.

use serde_json::{Value, json};

use super::support::{ACME, WEB, finding, findings, put_client, put_tenant, raised, slug};
use crate::format::{ACCESS_FORMAT, CLAIMS_FORMAT};
use crate::{Command, Reject};

fn header() -> Value {
    json!({"proxy": {"headers": {"X-Team": "custom.team"}}})
}

fn team(user: &str) -> Value {
    json!({"settings": {"attributes": {"team": {"user": user}}}})
}

#[test]
fn proxy_headers_and_preflights_wait_for_the_format() {
    for patch in [header(), json!({"proxy": {"allow_preflight": true}})] {
        let too_early = raised(&[ACCESS_FORMAT]).try_client(WEB, patch, 1);
        assert!(matches!(too_early, Err(Reject::UpgradePending { .. })));
    }
}

#[test]
fn users_never_write_an_attribute_that_fills_a_header() {
    let mut machine = raised(&[ACCESS_FORMAT, CLAIMS_FORMAT]);
    let version = machine.view().tenant(&slug(ACME)).map(|entry| entry.version());
    let steps = vec![put_tenant(ACME, team("write"), &[]), put_client(ACME, WEB, header(), 1)];
    let applied = machine.run(Command::ApplyTenant { slug: slug(ACME), version, message: None, steps });
    assert_eq!(findings(applied), finding("proxy.headers.X-Team", "writable_attribute"));

    machine.tenant(ACME, team("read"));
    machine.client(WEB, header(), 1);
    let opened = machine.try_tenant(ACME, team("write"));
    assert_eq!(findings(opened), finding("settings.attributes.team.user", "attribute_in_use"));
    machine.client(WEB, json!({"proxy": {"headers": null}}), 1);
    machine.tenant(ACME, team("write"));
}

#[test]
fn the_refusal_of_a_writable_header_warns_of_the_stored_values() {
    let mut machine = raised(&[ACCESS_FORMAT, CLAIMS_FORMAT]);
    machine.tenant(ACME, team("write"));
    let Err(Reject::Invalid { errors }) = machine.try_client(WEB, header(), 1) else {
        panic!("should be invalid")
    };
    let message = &errors[0].message;
    assert!(message.contains("a new attribute") && message.contains("check the stored values"), "{message}");
}
