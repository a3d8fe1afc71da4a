//! Nothing that an older release cannot read is written before every member is upgraded.

use std::collections::BTreeMap;

use uuid::Uuid;

use super::support::{ACME, TestMachine, WEB, client_id, slug};
use crate::documents::{NewClientSecret, SecretHash};
use crate::format::{CLAIMS_FORMAT, FIRST_FORMAT};
use crate::{
    Batch, Command, Envelope, FORMAT, Image, ImageError, Outcome, Reject, Timestamp, UnknownEntry,
    UnknownVersion,
};

const NEWER: u16 = FORMAT + 1;

fn formed() -> TestMachine {
    let mut bench = TestMachine::new();
    let members = BTreeMap::from([("n1".to_owned(), 1), ("n2".to_owned(), 2)]);
    bench.run(Command::FormCluster { cluster_id: Uuid::from_u128(7), members }).unwrap();
    bench
}

fn admit(name: &str, format: u16) -> Command {
    Command::AdmitNode { name: name.to_owned(), admission: None, format }
}

#[test]
fn a_slow_hash_of_a_secret_needs_its_format() {
    for (hash, format) in
        [(SecretHash::new([1; 32]), FIRST_FORMAT), (SecretHash::slow([1; 32]), CLAIMS_FORMAT)]
    {
        let secret = NewClientSecret { id: Uuid::from_u128(1), hash };
        let put = Command::PutClient {
            slug: slug(ACME),
            client_id: client_id(WEB),
            patch: Box::default(),
            new_id: Uuid::from_u128(2),
            new_secret: secret.clone(),
        };
        let rotate = Command::RotateClientSecret {
            slug: slug(ACME),
            client_id: client_id(WEB),
            secret,
            overlap_seconds: 0,
        };
        assert_eq!([put.format(), rotate.format()], [format; 2]);
    }
}

#[test]
fn the_format_is_raised_when_all_members_were_seen_to_know_it() {
    let mut bench = formed();
    assert_eq!(bench.view().format(), FIRST_FORMAT);
    for others in [&[1][..], &[1, 2, 3], &[1, 3]] {
        let seen = others.iter().copied().collect();
        assert_eq!(bench.machine.raise_format(NEWER, &seen, None), Err(Reject::MembersChanged), "{others:?}");
    }
    assert_eq!(bench.view().format(), FIRST_FORMAT);
    let all = [1, 2].into();
    assert_eq!(bench.machine.raise_format(NEWER, &all, None), Ok(Outcome::FormatRaised { format: NEWER }));
    assert_eq!(bench.view().format(), NEWER);
    assert_eq!(
        bench.machine.raise_format(FIRST_FORMAT, &all, None),
        Ok(Outcome::FormatRaised { format: NEWER }),
        "never back"
    );
}

#[test]
fn a_member_that_has_not_joined_does_not_delay_the_raise() {
    let mut bench = formed();
    bench.run(Command::AddMember { name: "n3".to_owned() }).unwrap();
    assert!(bench.machine.raise_format(NEWER, &[1, 2].into(), None).is_ok());
    assert_eq!(
        bench.run(admit("n3", FORMAT)),
        Err(Reject::ReleaseTooOld { knows: FORMAT, format: NEWER }),
        "an older release comes too late"
    );
    assert_eq!(bench.run(admit("n3", NEWER)), Ok(Outcome::NodeAdmitted { raft_id: 3, incarnation: 1 }));
}

#[test]
fn a_node_that_came_meanwhile_stops_the_raising() {
    let mut bench = formed();
    bench.run(Command::AddMember { name: "n3".to_owned() }).unwrap();
    bench.run(admit("n3", FORMAT)).unwrap();
    assert_eq!(bench.machine.raise_format(NEWER, &[1, 2].into(), None), Err(Reject::MembersChanged));
}

#[test]
fn what_a_raised_cluster_writes_is_refused_by_an_older_release() {
    let mut bench = formed();
    bench.machine.raise_format(NEWER, &[1, 2].into(), None).unwrap();
    let image = bench.machine.image();
    assert_eq!(image.v, NEWER);
    let error = Image::decode(&image.encode().unwrap()).unwrap_err();
    assert!(matches!(error, ImageError::UnknownVersion { found: NEWER }), "{error}");
    // A version that was tampered with hides nothing.
    let lying = Image { v: FIRST_FORMAT, ..image };
    let error = TestMachine::new().machine.install(lying).unwrap_err();
    assert!(matches!(error, ImageError::UnknownVersion { found: NEWER }), "{error}");
}

#[test]
fn a_refused_raise_is_readable_by_older_releases_and_an_applied_one_stops_them() {
    let envelope = |command| Envelope {
        at: Timestamp::from_secs(1),
        actor: "system".to_owned(),
        request_id: "r".to_owned(),
        correlation_id: None,
        ip: None,
        precondition: None,
        idempotency: None,
        command,
    };
    let raise = |seen: &[u64]| {
        let seen = seen.iter().copied().collect();
        Batch::new(vec![
            envelope(admit("n1", 1)),
            envelope(Command::RaiseFormat { to: NEWER, seen, issuer: None }),
        ])
    };
    assert_eq!(Batch::new(vec![]).version(), FIRST_FORMAT);
    let mut bench = formed();
    let refused = raise(&[1, 2]);
    assert_eq!(refused.version(), FIRST_FORMAT, "one that is refused harms nobody");
    let results = bench.machine.apply(&refused).unwrap();
    assert_eq!(results[1], Err(Reject::MembersChanged), "n1 has come again");
    let hash = bench.hash();
    let fatal = bench.machine.apply(&raise(&[2, 4])).unwrap_err();
    assert_eq!(
        fatal,
        UnknownEntry::UnknownVersion(UnknownVersion { found: NEWER }),
        "and one that is done ends it"
    );
    assert_eq!(bench.hash(), hash);
}

#[test]
fn a_command_of_a_newer_format_waits() {
    let command = admit("n1", 1);
    assert_eq!(command.check_format(FIRST_FORMAT), Ok(()));
    let pending = Reject::UpgradePending { needed: FIRST_FORMAT, format: FIRST_FORMAT - 1 };
    assert_eq!(command.check_format(FIRST_FORMAT - 1), Err(pending));
}
