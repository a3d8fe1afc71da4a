//! A tenant's own domain.

use serde_json::{Value, json};

use super::support::{ACME, client_id, finding, findings, raised, slug};
use crate::format::{ACCESS_FORMAT, APPLICATIONS_FORMAT, CLAIMS_FORMAT, PRODUCTS_FORMAT};
use crate::{Command, Issuer, Machine, Reject};

const FIELD: &str = "settings.publicUrl";
const URL: &str = "https://login.acme.example";

fn at(url: &str) -> Value {
    json!({"settings": {"publicUrl": url}})
}

#[test]
fn a_domain_is_a_secure_origin_with_a_name_and_becomes_the_issuer() {
    let too_early = raised(&[APPLICATIONS_FORMAT]).try_tenant(ACME, at(URL));
    assert!(matches!(too_early, Err(Reject::UpgradePending { .. })));
    let mut machine = raised(&[APPLICATIONS_FORMAT, ACCESS_FORMAT]);
    assert_eq!(findings(machine.try_tenant(ACME, at(URL))), finding(FIELD, "invalid_value"));
    machine.path_tenant(ACME);
    for (url, code) in [
        ("login.acme.example", "invalid_origin"),
        ("https://acme.example/login", "invalid_origin"),
        ("http://login.acme.example", "insecure_url"),
        ("https://192.0.2.1", "invalid_domain"),
    ] {
        assert_eq!(findings(machine.try_tenant(ACME, at(url))), finding(FIELD, code), "{url}");
    }
    for (patch, issuer) in [
        (at(URL), URL),
        (json!({"settings": {"issuerOverride": "https://old.example"}}), "https://old.example"),
    ] {
        machine.tenant(ACME, patch);
        let view = machine.view();
        let document: Value =
            serde_json::from_slice(view.tenant(&slug(ACME)).unwrap().discovery().unwrap()).unwrap();
        assert_eq!(document["issuer"], issuer);
        assert_eq!(document["jwks_uri"], format!("{URL}/.well-known/jwks/acme.json"));
    }
}

#[test]
fn an_issuer_can_end_in_a_slash_and_both_spellings_belong_to_one_tenant() {
    const ISSUER: &str = "settings.issuerOverride";
    let issuer = |url: &str| json!({"settings": {"issuerMode": "path", "issuerOverride": url}});
    let with_slash = format!("{URL}/");
    let too_early = raised(&[CLAIMS_FORMAT]).try_tenant(ACME, issuer(&with_slash));
    assert_eq!(findings(too_early), finding(ISSUER, "invalid_url"), "as older nodes decide");

    let mut machine = raised(&[PRODUCTS_FORMAT]);
    machine.path_tenant(ACME);
    machine.path_tenant("globex");
    machine.tenant(ACME, issuer(&with_slash));
    let view = machine.view();
    assert_eq!(view.issuer_of(view.tenant(&slug(ACME)).unwrap()), with_slash);
    assert_eq!(findings(machine.try_tenant("globex", issuer(URL))), finding(ISSUER, "issuer_in_use"));
    assert_eq!(findings(machine.try_tenant("globex", at(URL))), finding(FIELD, "domain_in_use"));
    let with_query = machine.try_tenant(ACME, issuer("https://login.acme.example/?a"));
    assert_eq!(findings(with_query), finding(ISSUER, "invalid_url"));
}

#[test]
fn a_host_belongs_to_one_tenant_until_that_gives_it_up() {
    let mut machine = raised(&[APPLICATIONS_FORMAT, ACCESS_FORMAT]);
    machine.path_tenant(ACME);
    machine.path_tenant("globex");
    machine.tenant(ACME, json!({"settings": {"publicUrl": URL, "issuerOverride": "https://old.example"}}));
    for taken in [URL, "https://login.acme.example:8443", "https://old.example"] {
        assert_eq!(findings(machine.try_tenant("globex", at(taken))), finding(FIELD, "domain_in_use"));
    }
    let same_issuer = machine.try_tenant("globex", json!({"settings": {"issuerOverride": URL}}));
    assert_eq!(findings(same_issuer), finding("settings.issuerOverride", "issuer_in_use"));

    let mut restored = Machine::new(Issuer::new("https://id.example"));
    restored.install(machine.machine.image()).unwrap();
    for view in [machine.view(), restored.view(1)] {
        assert_eq!(view.tenant_at("login.acme.example").unwrap().tenant.slug, slug(ACME));
    }

    machine.tenant(ACME, json!({"settings": {"publicUrl": null}}));
    machine.tenant("globex", at(URL));
    machine.run(Command::DeleteTenant { slug: slug("globex") }).unwrap();
    assert!(!machine.view().has_domains());
}

#[test]
fn a_narrowed_view_remembers_no_client_of_another_tenant() {
    let mut machine = raised(&[APPLICATIONS_FORMAT, ACCESS_FORMAT]);
    machine.path_tenant(ACME);
    machine.path_tenant("globex");
    machine.client("web", json!({}), 1);
    let (view, web) = (machine.view(), client_id("web"));
    for _ in 0..2 {
        assert_eq!(view.tenants_with_client(&web)[0].tenant.slug, slug(ACME));
    }
    assert!(view.narrowed_to(&slug("globex")).tenants_with_client(&web).is_empty());
}
