//! Several writes as one command.

use std::sync::Arc;

use serde_json::json;

use super::support::{ACME, TestMachine, WEB, finding, findings, put_client, put_tenant, raised, slug};
use crate::format::{ACCESS_FORMAT, APPLICATIONS_FORMAT};
use crate::{Command, Reject, TenantEntry};

fn planned(machine: &TestMachine, steps: Vec<Command>) -> Command {
    let version = machine.view().tenant(&slug(ACME)).map(|entry| entry.version());
    Command::ApplyTenant { slug: slug(ACME), version, message: None, steps }
}

#[test]
fn a_refused_step_undoes_the_steps_before_it_and_their_records() {
    let mut machine = raised(&[APPLICATIONS_FORMAT, ACCESS_FORMAT]);
    machine.tenant(ACME, json!({"name": "Old"}));
    for (last, field, code) in [
        (put_client(ACME, WEB, json!({"scopes": ["absent"]}), 1), "scopes[0]", "unknown_scope"),
        (put_tenant("other", json!({}), &[]), "steps", "invalid_value"),
        (Command::DeleteTenant { slug: slug(ACME) }, "steps", "invalid_value"),
    ] {
        let head = machine.view().audit().head().seq;
        let command = planned(&machine, vec![put_tenant(ACME, json!({"name": "New"}), &[]), last]);
        assert_eq!(findings(machine.run(command)), finding(field, code));
        let view = machine.view();
        assert_eq!(view.tenant(&slug(ACME)).unwrap().tenant.name, "Old");
        assert!(view.audit().after(head).all(|record| record.reason.is_some()));
    }
}

#[test]
fn a_write_to_a_client_or_an_empty_apply_outdates_a_plan() {
    let mut machine = raised(&[APPLICATIONS_FORMAT, ACCESS_FORMAT]);
    machine.tenant(ACME, json!({}));
    for faster in [planned(&machine, Vec::new()), put_client(ACME, WEB, json!({"name": "New"}), 1)] {
        let slower = planned(&machine, Vec::new());
        machine.run(faster).unwrap();
        assert!(matches!(machine.run(slower), Err(Reject::PreconditionFailed { .. })));
    }
}

#[test]
fn the_budget_of_a_step_is_checked_without_reading_the_tenant_document() {
    let mut machine = raised(&[ACCESS_FORMAT]);
    let mut entry = TenantEntry::clone(machine.view().tenant(&slug(ACME)).unwrap());
    let bytes = entry.state_bytes();
    Arc::make_mut(&mut entry.tenant).name = "x".repeat(100);
    assert_eq!(entry.state_bytes(), bytes);

    machine.tenant(ACME, json!({"name": "x".repeat(100)}));
    assert!(machine.view().tenant(&slug(ACME)).unwrap().state_bytes() > bytes, "a write measures it anew");
}
