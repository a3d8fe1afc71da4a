//! What came with format 6: ids of identity sources, and budgets.

use serde_json::json;

use super::support::{ACME, raised, slug};
use crate::documents::SourceKind::Scim;
use crate::format::{ACCESS_FORMAT, APPLICATIONS_FORMAT};
use crate::{Command, Issuer, Machine, Reject};

#[test]
fn a_source_keeps_its_id_and_a_later_one_of_its_name_gets_another() {
    let mut machine = raised(&[APPLICATIONS_FORMAT]);
    let sources = |patch| json!({"settings": {"scimSources": patch}});
    machine.tenant(ACME, sources(json!({"corp": {}})));
    machine.run(Command::RaiseFormat { to: ACCESS_FORMAT, seen: [1].into(), issuer: None }).unwrap();
    let (tenant, _) = machine.tenant(ACME, sources(json!({"corp": {"enabled": false}, "new": {}})));
    let ids = ["corp".to_owned(), format!("new#{}", tenant.revision)];
    assert_eq!(tenant.source_ids(Scim).collect::<Vec<_>>(), ids);

    machine.tenant(ACME, sources(json!({"corp": null, "new": {"enabled": false}})));
    let (tenant, _) = machine.tenant(ACME, sources(json!({"corp": {}})));
    assert_eq!(ids.map(|id| tenant.has_source(Scim, &id)), [false, true]);
    assert!(tenant.has_source(Scim, &tenant.source_id(Scim, "corp")));
}

#[test]
fn a_tenant_does_not_grow_beyond_its_budget_and_keeps_what_it_has() {
    let budget = |bytes: usize| json!({"settings": {"budgets": {"stateBytes": bytes}}});
    let too_early = raised(&[APPLICATIONS_FORMAT]).try_tenant(ACME, budget(4_000));
    assert!(matches!(too_early, Err(Reject::UpgradePending { .. })));

    let mut machine = raised(&[ACCESS_FORMAT]);
    (1..6).for_each(|n| drop(machine.client(&format!("c{n}"), json!({}), n)));
    let bytes = |machine: &Machine| machine.view(0).tenant(&slug(ACME)).unwrap().state_bytes();
    machine.tenant(ACME, budget(bytes(&machine.machine) - 100));
    let long = json!({"redirect_uris": [format!("https://app.example/{}", "a".repeat(300))]});
    for (name, patch) in [("c6", json!({})), ("c1", long)] {
        assert!(matches!(machine.try_client(name, patch, 6), Err(Reject::LimitReached { .. })), "{name}");
    }
    machine.client("c1", json!({"enabled": false}), 1);
    machine.tenant(ACME, json!({"status": "suspended"}));

    let mut restarted = Machine::new(Issuer::new("https://id.example"));
    restarted.install(machine.machine.image()).unwrap();
    assert_eq!(bytes(&restarted), bytes(&machine.machine));
}
