//! Identities of databases, and moves and restores of tenants.

use serde_json::json;
use uuid::Uuid;

use super::support::{ACME, TestMachine, finding, findings, raised, slug};
use crate::audit::{AuditImage, AuditRecord, ChainHead, undone_by};
use crate::databases::{IdentityAtAddress, MoveStep};
use crate::format::{ACCESS_FORMAT, DATABASES_FORMAT, OWNERS_FORMAT, PRODUCTS_FORMAT};
use crate::{Command, Image, Outcome, Reject, ScopesMode, Timestamp};

fn with_acme() -> TestMachine {
    let mut machine = raised(&[DATABASES_FORMAT]);
    machine.path_tenant(ACME);
    machine
}

fn step(machine: &mut TestMachine, step: MoveStep) -> Option<i64> {
    match machine.run(Command::MoveTenant { slug: slug(ACME), step }) {
        Ok(Outcome::Moving { attempt }) => Some(attempt),
        _ => None,
    }
}

#[test]
fn only_an_operator_replaces_an_identity() {
    let [first, second] =
        [1, 2].map(|id| IdentityAtAddress { id: Uuid::from_u128(id), address: Uuid::nil() });
    let early = raised(&[ACCESS_FORMAT]).run(Command::RecordDatabase { tenant: None, found: first });
    assert!(matches!(early, Err(Reject::UpgradePending { .. })));
    let mut machine = with_acme();
    for tenant in [None, Some(slug(ACME))] {
        let known = |machine: &TestMachine| {
            machine.view().database_identities().expected(tenant.as_ref(), Uuid::nil())
        };
        for found in [first, second] {
            machine.run(Command::RecordDatabase { tenant: tenant.clone(), found }).unwrap();
        }
        assert_eq!(known(&machine), Some(first.id));
        machine.run(Command::AcceptDatabase { tenant: tenant.clone(), found: Some(second) }).unwrap();
        assert_eq!(known(&machine), Some(second.id));
    }
    machine.run(Command::DeleteTenant { slug: slug(ACME) }).unwrap();
    assert!(machine.view().database_identities().tenants.is_empty());
}

#[test]
fn only_the_newest_attempt_switches_and_a_switch_cannot_be_cancelled() {
    let mut machine = with_acme();
    let former = step(&mut machine, MoveStep::Begin { target: None }).unwrap();
    let deleted = machine.run(Command::DeleteTenant { slug: slug(ACME) });
    assert_eq!(findings(deleted), finding("settings.userStore", "tenant_moving"));
    let attempt = step(&mut machine, MoveStep::Retry { attempt: former }).unwrap();
    assert_eq!(step(&mut machine, MoveStep::Switch { attempt: former }), None);
    assert_eq!(step(&mut machine, MoveStep::Switch { attempt }), Some(attempt));
    assert_eq!(step(&mut machine, MoveStep::Retry { attempt }), None);
    assert_eq!(step(&mut machine, MoveStep::Cancel { reason: String::new() }), None);
    step(&mut machine, MoveStep::End { attempt });
    assert!(machine.view().moves().is_empty());
}

#[test]
fn a_move_is_remembered_until_an_operator_accepts_the_database_or_deletes_the_tenant() {
    let moved = |machine: &TestMachine| machine.view().database_identities().moved.len();
    let after_move = |format| {
        let mut machine = raised(&[format]);
        machine.path_tenant(ACME);
        let attempt = step(&mut machine, MoveStep::Begin { target: None }).unwrap();
        step(&mut machine, MoveStep::Switch { attempt });
        step(&mut machine, MoveStep::End { attempt });
        machine
    };
    assert_eq!(moved(&after_move(DATABASES_FORMAT)), 0, "version 0.3 could not read it");
    let found = IdentityAtAddress { id: Uuid::from_u128(1), address: Uuid::nil() };
    for (command, left) in [
        (Command::RecordDatabase { tenant: None, found }, 1),
        (Command::AcceptDatabase { tenant: None, found: Some(found) }, 0),
        (Command::DeleteTenant { slug: slug(ACME) }, 0),
    ] {
        let mut machine = after_move(OWNERS_FORMAT);
        machine.run(command).unwrap();
        assert_eq!(moved(&machine), left);
    }
}

#[test]
fn a_move_is_remembered_across_a_new_password_and_forgotten_with_another_database() {
    let mut machine = raised(&[OWNERS_FORMAT]);
    machine.path_tenant(ACME);
    let target = serde_json::from_value(serde_json::json!("GCMV1:mk1:first")).unwrap();
    let attempt = step(&mut machine, MoveStep::Begin { target: Some(target) }).unwrap();
    step(&mut machine, MoveStep::Switch { attempt });
    step(&mut machine, MoveStep::End { attempt });
    machine.tenant(ACME, serde_json::json!({"settings": {"userStore": {"dsn": "GCMV1:mk1:second"}}}));
    for (id, address, left) in [(1, 1, 1), (1, 2, 1), (2, 3, 0)] {
        let found = IdentityAtAddress { id: Uuid::from_u128(id), address: Uuid::from_u128(address) };
        machine.run(Command::RecordDatabase { tenant: Some(slug(ACME)), found }).unwrap();
        assert_eq!(machine.view().database_identities().moved.len(), left);
    }
}

#[test]
fn a_restore_takes_no_domain_or_issuer_from_another_tenant() {
    for (name, code) in [("publicUrl", "domain_in_use"), ("issuerOverride", "issuer_in_use")] {
        let (mut machine, patch) = (with_acme(), json!({"settings": {name: "https://login.acme.example"}}));
        let (saved, _) = machine.tenant(ACME, patch.clone());
        let image = Box::new(Image::of_view(&machine.view()).tenants.remove(0));
        let restore = Command::RestoreTenant { image, replaces: None, made_at: machine.at() };
        assert!(matches!(machine.run(restore.clone()), Err(Reject::PreconditionFailed { .. })));
        machine.run(Command::DeleteTenant { slug: slug(ACME) }).unwrap();
        machine.path_tenant("other");
        machine.tenant("other", patch);
        assert_eq!(findings(machine.run(restore.clone())), finding(&format!("settings.{name}"), code));
        machine.run(Command::DeleteTenant { slug: slug("other") }).unwrap();
        machine.run(restore).unwrap();
        assert!(machine.view().tenant(&slug(ACME)).unwrap().tenant.revision > saved.revision);
    }
}

/// Restores acme, as `change` left it in a cluster of the newest format, into a cluster of `format`.
fn restore_into(format: u16, change: impl Fn(&mut TestMachine)) -> Result<Outcome, Reject> {
    let mut source = raised(&[PRODUCTS_FORMAT]);
    change(&mut source);
    let image = Box::new(Image::of_view(&source.view()).tenants.remove(0));
    let mut target = raised(&[format]);
    target.run(Command::DeleteTenant { slug: slug(ACME) }).unwrap();
    target.run(Command::RestoreTenant { image, replaces: None, made_at: source.at() })
}

#[test]
fn a_restore_waits_for_the_format_of_the_tenants_documents() {
    let waits = |change: &dyn Fn(&mut TestMachine)| {
        let pending = Reject::UpgradePending { needed: PRODUCTS_FORMAT, format: DATABASES_FORMAT };
        assert_eq!(restore_into(DATABASES_FORMAT, change).unwrap_err(), pending);
        restore_into(PRODUCTS_FORMAT, change).unwrap();
    };
    for settings in [
        json!({"smtp": {"host": "smtp.acme.example", "from": "a@acme.example", "maxPerDay": 9}}),
        json!({"scimSources": {"entra": {"domains": ["acme.example"], "bySetupLink": true}}}),
    ] {
        waits(&|machine| drop(machine.tenant(ACME, json!({"settings": settings}))));
    }
    for client in [
        json!({"only_listed_scopes": true}),
        json!({"claims": {"plan": "org_display_name"}}),
        json!({"client_type": "confidential", "grant_types": ["client_credentials"], "admin_role": "sys:tenant-users"}),
    ] {
        waits(&|machine| drop(machine.client("web", client.clone(), 1)));
    }
    let scopes = json!([{"name": "plan", "claim_sources": {"plan": "org_display_name"}}]);
    waits(&|machine| drop(machine.scopes(scopes.clone(), ScopesMode::Merge)));

    let defaults = json!({"only_listed_scopes": false, "rotate_refresh_tokens": true});
    restore_into(DATABASES_FORMAT, |machine| drop(machine.client("web", defaults.clone(), 1))).unwrap();
}

#[test]
fn the_restore_of_a_newer_backup_brings_undone_changes_back() {
    let restore = |back_to, end| {
        let [head, later] = [back_to, end].map(|seq| ChainHead { seq, ..ChainHead::default() });
        let mut audit = AuditImage { head, ..AuditImage::default() };
        audit.record_restore(Timestamp::default(), Some(later), Timestamp::default());
        AuditRecord::clone(&audit.records[0])
    };
    assert_eq!(undone_by(&[restore(70, 80), restore(40, 60), restore(15, 55)]), [71..81, 41..61]);
}
