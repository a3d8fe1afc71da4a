//! Nodes of two releases work together: messages of the first release are understood, and messages to it have
//! only the members that it knows. `raft/tests/it/testdata/messages-e250931.txt` has every message as that
//! release wrote it.

use serde_json::Value;

use super::*;
use crate::consensus::handover::{TimeoutNow, TimeoutNowAnswer};
use crate::consensus::linearizable_reads::ReadIndexAnswer;
use crate::consensus::prevote::{PreVote, PreVoteAnswer};
use crate::consensus::process_heartbeat::{ProcessHeartbeat, ProcessHeartbeatAnswer};
use crate::lifecycle::messages::{FormationProbe, JoinAnswer, JoinRequest, PromiseAnswer, PromiseRequest};
use crate::network::Hello;
use crate::network::PeerRefusal;
use crate::node::AppliedIndex;
use crate::types::TypeConfig;

const MESSAGES: &str = include_str!("../../../tests/it/testdata/messages-e250931.txt");

fn again<T: Serialize + DeserializeOwned>(json: &str) -> Value {
    let value: T = serde_json::from_str(json).unwrap_or_else(|error| panic!("{json}: {error}"));
    serde_json::to_value(value).unwrap()
}

/// For a type that the first release reads with `deny_unknown_fields`: it must not get other members.
fn same<T: Serialize + DeserializeOwned>(json: &str) {
    assert_eq!(again::<T>(json), serde_json::from_str::<Value>(json).unwrap());
}

/// For a type in which the first release ignores unknown members.
fn at_least<T: Serialize + DeserializeOwned>(json: &str) {
    fn check(now: &Value, then: &Value, json: &str) {
        match (now, then) {
            (Value::Object(now), Value::Object(then)) => {
                for (name, value) in then {
                    check(now.get(name).unwrap_or_else(|| panic!("{name} is gone from {json}")), value, json);
                }
            }
            _ => assert_eq!(now, then, "{json}"),
        }
    }
    check(&again::<T>(json), &serde_json::from_str(json).unwrap(), json);
}

fn snapshot_chunk(json: &str) {
    let hex: String = serde_json::from_str(json).unwrap();
    let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
    let bytes: Vec<u8> = (0..hex.len()).step_by(2).map(byte).collect();
    let chunk = decode_chunk::<TypeConfig>(Bytes::from(bytes.clone())).unwrap();
    assert_eq!((chunk.offset, chunk.done, &chunk.data[..]), (1024, true, &b"HJSNAP some bytes"[..]));
    assert_eq!(chunk.meta.snapshot_id, "3-1-13-1");
    assert_eq!(encode_chunk(chunk).unwrap(), bytes);
}

#[test]
fn every_message_of_the_first_release_is_read_and_written_as_it_was() {
    let mut seen = std::collections::BTreeSet::new();
    for line in MESSAGES.lines() {
        let (name, json) = line.split_once(' ').unwrap();
        seen.insert(name);
        match name {
            "hello" => at_least::<Hello>(json),
            "refusal" => at_least::<PeerRefusal>(json),
            "failure" => at_least::<RpcFailure>(json),
            "append" => same::<AppendEntriesRequest<TypeConfig>>(json),
            "append_answer" => same::<Result<AppendEntriesResponse<u64>, RaftError<u64>>>(json),
            "vote" => same::<VoteRequest<u64>>(json),
            "vote_answer" => same::<Result<VoteResponse<u64>, RaftError<u64>>>(json),
            "install_snapshot" => snapshot_chunk(json),
            "install_snapshot_answer" => {
                same::<Result<InstallSnapshotResponse<u64>, RaftError<u64, InstallSnapshotError>>>(json);
            }
            "probe" => same::<FormationProbe>(json),
            "promise" => same::<PromiseRequest>(json),
            "promise_answer" => same::<PromiseAnswer>(json),
            "join" => same::<JoinRequest>(json),
            "join_answer" => same::<JoinAnswer>(json),
            // The requests for the applied index and the read index are empty.
            "applied_index" | "read_index" => same::<()>(json),
            "applied_index_answer" => same::<AppliedIndex>(json),
            "read_index_answer" => same::<ReadIndexAnswer>(json),
            "pre_vote" => same::<PreVote>(json),
            "pre_vote_answer" => same::<PreVoteAnswer>(json),
            "alive" => same::<ProcessHeartbeat>(json),
            "alive_answer" => at_least::<ProcessHeartbeatAnswer>(json),
            "stand" => same::<TimeoutNow>(json),
            "stand_answer" => same::<TimeoutNowAnswer>(json),
            other => panic!("{other} has no type here"),
        }
    }
    assert_eq!(seen.len(), 24, "{seen:?}");
}
