//! The share that an idempotency key counts for.

use serde_json::json;

use super::support::{ACME, put_tenant, raised, slug};
use crate::format::{ACCESS_FORMAT, DATABASES_FORMAT};
use crate::{Batch, Envelope, Idempotency};

#[test]
fn a_key_counts_for_its_tenant_once_all_nodes_know_shares() {
    for (format, tenant) in [(ACCESS_FORMAT, None), (DATABASES_FORMAT, Some(slug(ACME)))] {
        let mut bench = raised(&[format]);
        let [key, method, path, body_hash] = ["k", "PUT", "/", "1"].map(str::to_owned);
        let envelope = Envelope {
            at: bench.at(),
            actor: "tester".to_owned(),
            request_id: "r1".to_owned(),
            correlation_id: None,
            ip: None,
            precondition: None,
            idempotency: Some(Idempotency { key, method, path, body_hash, secret: None }),
            command: put_tenant(ACME, json!({"name": "New"}), &[]),
        };
        bench.machine.apply(&Batch::new(vec![envelope])).unwrap();
        assert_eq!(bench.machine.image().idempotency[0].tenant, tenant);
    }
}
