//! A chain of audit records reveals every change of a record.

use std::sync::Arc;

use super::*;
use crate::{Slug, Timestamp, limits};

fn change(request: &str) -> NewAuditRecord<'_> {
    NewAuditRecord {
        at: Timestamp::from_millis(1_795_305_600_007),
        tenant: None,
        actor: "_system/break-glass",
        request_id: request,
        correlation_id: None,
        action: "keys.rotate",
        target: None,
        reason: None,
        ip: None,
        difference: None,
    }
}

fn outbox(records: u64) -> AuditQueue {
    let mut outbox = AuditQueue::default();
    for number in 1..=records {
        outbox.append(change(&format!("r{number}")));
    }
    outbox
}

fn records(outbox: &AuditQueue) -> Vec<AuditRecord> {
    outbox.after(0).map(|record| AuditRecord::clone(record)).collect()
}

/// Another program computed the hashes from the documentation of [`AuditRecord::hash_after`].
#[test]
fn the_encoding_is_pinned() {
    let acme = Slug::parse("acme").unwrap();
    let full = NewAuditRecord {
        tenant: Some(&acme),
        target: Some("web".to_owned()),
        reason: Some("precondition_failed"),
        ip: Some("2001:db8::1".parse().unwrap()),
        ..change("r2")
    };
    let first = AuditRecord::after(ChainHead::default(), change("r1"));
    let second = AuditRecord::after(first.head(), full);
    assert_eq!((first.seq, second.seq), (1, 2));
    assert_eq!(first.hash.to_string(), "67680742f3ce3a3efa279f54ea1a0b00ae1d9500673ea9c4224e6a7e6180aa48");
    assert_eq!(second.hash.to_string(), "f5392e1f60240c3c21ca89d81b60db202c81c96ce2da741770fa27c4187e421c");
}

#[test]
fn a_run_is_verified_from_its_beginning_or_from_a_record_that_is_trusted() {
    let outbox = outbox(5);
    let all = records(&outbox);
    assert_eq!(verify(ChainHead::default(), &all), Ok(outbox.head()));
    assert_eq!(verify(all[1].head(), &all[2..]), Ok(outbox.head()));
    assert_eq!(verify(ChainHead::default(), []), Ok(ChainHead::default()));
}

#[test]
fn changed_removed_and_moved_records_are_found() {
    let good = records(&outbox(4));
    let slug = || Slug::parse("acme").ok();
    let changes: [fn(&mut AuditRecord, Option<Slug>); 9] = [
        |r, _| r.at = r.at.plus(std::time::Duration::from_millis(1)),
        |r, slug| r.tenant = slug,
        |r, _| r.actor.push('x'),
        |r, _| r.request_id.push('x'),
        |r, _| r.action.push('x'),
        |r, _| r.target = Some(String::new()),
        |r, _| r.reason = Some(String::new()),
        |r, _| r.ip = "127.0.0.1".parse().ok(),
        |r, _| r.hash = ChainHash::new([7; 32]),
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let mut bad = good.clone();
        change(&mut bad[1], slug());
        assert_eq!(
            verify(ChainHead::default(), &bad),
            Err(BrokenChain::Changed { seq: 2 }),
            "change {number}"
        );
        // A recomputed hash no longer fits the next record.
        bad[1].hash = bad[1].hash_after(&bad[0].hash);
        if number < 8 {
            assert_eq!(
                verify(ChainHead::default(), &bad),
                Err(BrokenChain::Changed { seq: 3 }),
                "change {number}"
            );
        }
    }
    let gap = [good[0].clone(), good[2].clone()];
    assert_eq!(verify(ChainHead::default(), &gap), Err(BrokenChain::Gap { expected: 2, found: 3 }));
    // The fields are hashed with their lengths.
    let mut moved = good[0].clone();
    let last = moved.actor.pop().unwrap();
    moved.request_id.insert(0, last);
    assert_eq!(verify(ChainHead::default(), [&moved]), Err(BrokenChain::Changed { seq: 1 }));
}

#[test]
fn the_oldest_make_room_and_are_counted() {
    let most = u64::try_from(limits::AUDIT_RECORDS).unwrap();
    let full = outbox(most);
    assert_eq!((full.len(), full.dropped(), full.first()), (limits::AUDIT_RECORDS, 0, Some(1)));
    let over = outbox(most + 3);
    assert_eq!((over.len(), over.dropped(), over.first()), (limits::AUDIT_RECORDS, 3, Some(4)));
    assert_eq!(over.head().seq, most + 3);
}

#[test]
fn copied_records_are_removed_and_the_chain_continues() {
    let mut trimmed = outbox(3);
    let before = records(&trimmed);
    trimmed.trim(2);
    assert_eq!((trimmed.len(), trimmed.first(), trimmed.dropped()), (1, Some(3), 0));
    trimmed.trim(99);
    assert!(trimmed.is_empty());
    assert_eq!(trimmed.head(), before[2].head());
    trimmed.append(change("r4"));
    assert_eq!(verify(before[2].head(), &records(&trimmed)), Ok(trimmed.head()));
    assert_eq!(records(&outbox(4))[3], records(&trimmed)[0], "as if nothing had gone");
}

#[test]
fn an_image_holds_it_whole_and_one_that_was_changed_is_refused() {
    let mut outbox = outbox(5);
    outbox.trim(2);
    let image = outbox.image();
    let json = serde_json::to_string(&image).unwrap();
    let read: AuditImage = serde_json::from_str(&json).unwrap();
    assert_eq!(AuditQueue::new(read).unwrap().image(), image);
    let mut changed = image.clone();
    Arc::make_mut(&mut changed.records[1]).actor = "somebody".to_owned();
    assert_eq!(AuditQueue::new(changed).unwrap_err(), BrokenChain::Changed { seq: 4 });
    let mut gap = image.clone();
    gap.records.remove(1);
    assert_eq!(AuditQueue::new(gap).unwrap_err(), BrokenChain::Gap { expected: 4, found: 5 });
    let mut cut = image.clone();
    cut.records.pop();
    assert_eq!(AuditQueue::new(cut).unwrap_err(), BrokenChain::Gap { expected: 5, found: 4 });
    let mut other = image;
    other.head.hash = ChainHash::default();
    assert_eq!(AuditQueue::new(other).unwrap_err(), BrokenChain::Changed { seq: 5 });
}

#[test]
fn control_characters_are_left_out() {
    let actor = format!("a\0b\n{}", "é".repeat(300));
    let record = AuditRecord::after(ChainHead::default(), NewAuditRecord { actor: &actor, ..change("r\r1") });
    assert!(record.actor.starts_with("abé") && record.actor.len() <= 512, "{}", record.actor);
    assert_eq!(record.request_id, "r1");
}

#[test]
fn a_hash_is_64_lower_case_digits() {
    let hash = ChainHash::new([0xab; 32]);
    let json = serde_json::to_string(&hash).unwrap();
    assert_eq!(serde_json::from_str::<ChainHash>(&json).unwrap(), hash);
    for bad in ["", "ab", &"AB".repeat(32), &"g0".repeat(32), &"é".repeat(32)] {
        assert!(serde_json::from_str::<ChainHash>(&format!("\"{bad}\"")).is_err(), "{bad}");
    }
}

#[test]
fn a_difference_is_left_out_if_it_is_too_large_or_too_many_bytes_wait() {
    let keeps = |queue: &mut AuditQueue, bytes| {
        let member = ChangedMember {
            path: Vec::new(),
            before: ().into(),
            after: "x".repeat(bytes).into(),
            secret: false,
        };
        let difference = Some(Difference { document: DocumentFate::Changed, members: vec![member] });
        queue.append(NewAuditRecord { difference, ..change("r") });
        queue.after(0).last().unwrap().difference.is_some()
    };
    let (mut queue, large) = (AuditQueue::default(), limits::DIFFERENCE_BYTES - 100);
    for _ in 0..limits::WAITING_DIFFERENCE_BYTES / limits::DIFFERENCE_BYTES {
        assert!(keeps(&mut queue, large));
    }
    // A node that starts from a snapshot decides the same.
    let mut queue = AuditQueue::new(queue.image()).unwrap();
    assert!(!keeps(&mut queue, large));
    queue.trim(2);
    assert!(!keeps(&mut queue, limits::DIFFERENCE_BYTES));
    assert!(keeps(&mut queue, large));
}
