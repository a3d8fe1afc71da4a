//! Members that came with format 5: claims with names of their own, and what applications are to a tenant.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use uuid::Uuid;

use super::support::{ACME, TestMachine, WEB, finding, findings, put_client, put_tenant, raised, slug};
use crate::documents::{ClaimSource, ClientDefaults, Scope};
use crate::format::{APPLICATIONS_FORMAT, FIRST_FORMAT, FIRST_PUBLISHED_FORMAT};
use crate::{Command, Image, Issuer, Machine, Reject, ScopesMode};

fn put_scope(claims: &Value) -> Command {
    let scope = serde_json::from_value(json!({"name": "groups", "claim_sources": claims})).unwrap();
    Command::PutScopes { slug: slug(ACME), scopes: vec![scope], mode: ScopesMode::Merge }
}

/// A node of the first release cannot read them.
/// A cluster of e250931 keeps the issuer of each node.
#[test]
fn only_a_new_cluster_records_an_issuer() {
    for (formats, issuer) in [(&[5][..], "http://first"), (&[4, 5], "http://own")] {
        let mut bench = TestMachine::new();
        bench.machine = crate::Machine::new(crate::Issuer::unset("http://own", Some("http://first/")));
        bench
            .run(Command::FormCluster {
                cluster_id: uuid::Uuid::nil(),
                members: [("n1".to_owned(), 1)].into(),
            })
            .unwrap();
        for to in formats {
            let issuer = bench.machine.view(0).issuer_to_record(*to);
            bench.run(Command::RaiseFormat { to: *to, seen: [1].into(), issuer }).unwrap();
        }
        let mut restarted = crate::Machine::new(crate::Issuer::unset("http://own", Some("http://second")));
        restarted.install(bench.machine.image()).unwrap();
        for view in [bench.machine.view(0), restarted.view(0)] {
            assert_eq!(view.global_issuer(), issuer);
            assert!(
                String::from_utf8_lossy(&view.global_discovery())
                    .contains(&format!("\"issuer\":\"{issuer}\""))
            );
        }
    }
}

#[test]
fn members_for_applications_wait_for_the_upgrade() {
    let commands = [
        put_client(ACME, WEB, json!({"first_party": true}), 1),
        put_client(ACME, WEB, json!({"requireVerifiedEmail": null}), 1),
        put_client(ACME, WEB, json!({"claim_sources": {}}), 1),
        put_tenant(ACME, json!({"settings": {"clientDefaults": "compatible"}}), &[]),
        put_scope(&json!({"groups": "roles"})),
    ];
    let pending = Reject::UpgradePending { needed: APPLICATIONS_FORMAT, format: FIRST_PUBLISHED_FORMAT };
    for command in commands {
        assert_eq!(command.format(), APPLICATIONS_FORMAT, "{command:?}");
        assert_eq!(raised(&[FIRST_PUBLISHED_FORMAT]).run(command.clone()), Err(pending.clone()));
        raised(&[APPLICATIONS_FORMAT]).run(command).unwrap();
    }
    assert_eq!(put_scope(&json!({})).format(), FIRST_FORMAT);
}

/// Programs of the first release go on with its clusters, also after an upgrade and a restore.
#[test]
fn a_cluster_remembers_which_release_formed_it() {
    let defaults = |image: &Image| image.formation.as_ref().unwrap().client_defaults();
    for (formats, expected) in [
        (&[FIRST_PUBLISHED_FORMAT][..], ClientDefaults::Strict),
        (&[FIRST_PUBLISHED_FORMAT, APPLICATIONS_FORMAT], ClientDefaults::Strict),
        (&[FIRST_FORMAT, 3, APPLICATIONS_FORMAT], ClientDefaults::Compatible),
        (&[APPLICATIONS_FORMAT, APPLICATIONS_FORMAT], ClientDefaults::Compatible),
    ] {
        let image = raised(formats).machine.image();
        assert_eq!(defaults(&image), expected, "{formats:?}");
        let written = serde_json::to_value(&image).unwrap();
        let is_written = written["formation"].get("published_format").is_some();
        assert_eq!(is_written, expected == ClientDefaults::Compatible, "{formats:?}");
        let restored = image.into_new_cluster(Uuid::from_u128(8), "n1").unwrap().image;
        assert_eq!(defaults(&restored), expected, "{formats:?}");
        let mut machine = Machine::new(Issuer::new("https://id.example.com"));
        machine.install(Image::decode(&restored.encode().unwrap()).unwrap()).unwrap();
        assert_eq!(machine.image(), restored);
    }
}

#[test]
fn a_client_may_replace_the_claims_of_a_scope() {
    let mut bench = raised(&[APPLICATIONS_FORMAT]);
    bench.run(put_scope(&json!({"groups": "roles", "rights": "permissions"}))).unwrap();
    let scopes = bench.view().tenant(&slug(ACME)).unwrap().scopes.clone();
    let groups: &Scope = scopes.scopes.iter().find(|scope| scope.name.as_str() == "groups").unwrap();
    let (client, _) = bench.client(WEB, json!({}), 1);
    assert_eq!(client.claim_sources_of(groups), &groups.claim_sources);
    let own = json!({"claim_sources": {"groups": {"policy": "custom.policy", "x": "roles"}, "minio": {"y": "roles"}}});
    bench.client(WEB, own, 1);
    let (client, _) =
        bench.client(WEB, json!({"claim_sources": {"groups": {"x": null}, "minio": {"y": null}}}), 1);
    let policy = BTreeMap::from([("policy".to_owned(), ClaimSource::Custom("policy".to_owned()))]);
    assert_eq!(client.claim_sources_of(groups), &policy);
    assert_eq!(client.claim_sources.keys().collect::<BTreeSet<_>>(), BTreeSet::from([&"groups".to_owned()]));
    let (client, _) = bench.client(WEB, json!({"claim_sources": null}), 1);
    assert_eq!(client.claim_sources_of(groups), &groups.claim_sources);
}

/// All releases in one cluster decide the same.
#[test]
fn origins_with_a_scheme_of_their_own_begin_with_the_format() {
    let patch = json!({"allowed_origins": ["https://app.example", "capacitor://localhost"]});
    let refused = findings(raised(&[FIRST_PUBLISHED_FORMAT]).try_client(WEB, patch.clone(), 1));
    assert_eq!(refused, finding("allowed_origins[1]", "invalid_origin"));
    raised(&[APPLICATIONS_FORMAT]).client(WEB, patch, 1);
}

#[test]
fn neither_scope_nor_client_replaces_a_claim_with_a_fixed_meaning() {
    let mut bench = raised(&[APPLICATIONS_FORMAT]);
    for claim in ["sub", "email", "urn:hellojohn:sys"] {
        let refused = findings(bench.run(put_scope(&json!({claim: "roles"}))));
        assert_eq!(refused, finding(&format!("scopes[0].claim_sources.{claim}"), "reserved_claim"));
        let patch = json!({"claim_sources": {"groups": {claim: "roles"}}});
        let refused = findings(bench.try_client(WEB, patch, 1));
        assert_eq!(refused, finding(&format!("claim_sources.groups.{claim}"), "reserved_claim"));
    }
    let no_scope = json!({"claim_sources": {"No Scope": {"groups": "roles"}}});
    assert_eq!(
        findings(bench.try_client(WEB, no_scope, 1)),
        finding("claim_sources.No Scope", "invalid_name")
    );
}
