use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use openraft::network::{RPCOption, RaftNetwork};
use openraft::{CommittedLeaderId, Entry, EntryPayload, Vote};
use tokio::sync::watch;

use super::super::tests::{LONG, TestMember, Types, link, serve};
use super::*;
use crate::network::{Hello, PeerHandler, PeerServer, RpcFailure, decode_json};

type AppendRequest = AppendEntriesRequest<Types>;

fn id(index: u64) -> LogId<u64> {
    LogId::new(CommittedLeaderId::new(3, 1), index)
}

/// An append whose entries have 100 kB each.
fn request(before: u64, entries: impl IntoIterator<Item = u64>) -> AppendRequest {
    let entry = |index| Entry { log_id: id(index), payload: EntryPayload::Normal("x".repeat(100_000)) };
    AppendEntriesRequest {
        vote: Vote::new_committed(3, 1),
        prev_log_id: Some(id(before)),
        entries: entries.into_iter().map(entry).collect(),
        leader_commit: None,
    }
}

/// Which responses a follower holds back until the test releases them.
#[derive(Clone, Copy, PartialEq)]
enum Late {
    Entries,
    /// The follower answers each heartbeat with a conflict.
    Conflicts,
}

struct SlowFollower {
    late: Late,
    released: watch::Sender<bool>,
    heartbeats: watch::Sender<usize>,
    /// The indexes of all entries that have arrived.
    received: Mutex<Vec<u64>>,
}

impl PeerHandler for SlowFollower {
    fn admit(&self, _peer: &Hello) -> Result<(), PeerRefusal> {
        Ok(())
    }

    fn call<'a>(
        &'a self,
        _peer: &'a Hello,
        _kind: RpcKind,
        payload: Bytes,
    ) -> BoxFuture<'a, Result<Bytes, RpcFailure>> {
        async move {
            let entries = decode_json::<AppendRequest>(&payload)?.entries;
            self.received.lock().unwrap().extend(entries.iter().map(|entry| entry.log_id.index));
            self.heartbeats.send_modify(|count| *count += usize::from(entries.is_empty()));
            let is_conflict = self.late == Late::Conflicts && entries.is_empty();
            if is_conflict || (self.late == Late::Entries && !entries.is_empty()) {
                self.released.subscribe().wait_for(|released| *released).await.unwrap();
            }
            let response =
                if is_conflict { AppendEntriesResponse::Conflict } else { AppendEntriesResponse::Success };
            encode_json(&Ok::<AppendEntriesResponse<u64>, RaftError<u64>>(response))
        }
        .boxed()
    }
}

async fn follower(late: Late) -> (Arc<SlowFollower>, PeerServer, PeerLink) {
    let (released, heartbeats, received) = Default::default();
    let follower = Arc::new(SlowFollower { late, released, heartbeats, received });
    let server = serve(Arc::<SlowFollower>::clone(&follower)).await;
    let link = link(&server.local_addr().to_string()).await;
    (follower, server, link)
}

/// Long enough for a heartbeat on a busy machine. A call takes a sixth of it during a transfer.
const LIMIT: Duration = Duration::from_secs(6);

#[tokio::test]
async fn a_large_append_outlives_its_call_and_travels_once_while_heartbeats_go_on() {
    let (follower, _server, link) = follower(Late::Entries).await;
    let partial = link.append(request(4, 5..8), LIMIT).await.unwrap();
    assert_eq!(partial, AppendEntriesResponse::PartialSuccess(Some(id(4))));
    follower.released.send_replace(true);
    // openraft has one entry more by now.
    assert_eq!(link.append(request(4, 5..9), LONG).await.unwrap(), AppendEntriesResponse::Success);
    assert_eq!(*follower.received.lock().unwrap(), [5, 6, 7, 8]);
}

#[tokio::test]
async fn a_new_leader_sends_no_large_entries_of_an_earlier_term_that_the_follower_has() {
    let (follower, _server, link) = follower(Late::Entries).await;
    follower.released.send_replace(true);
    let mut append = AppendEntriesRequest { vote: Vote::new_committed(4, 1), ..request(4, 5..8) };
    append
        .entries
        .push(Entry { log_id: LogId::new(CommittedLeaderId::new(4, 1), 8), payload: EntryPayload::Blank });
    assert_eq!(link.append(append, LONG).await.unwrap(), AppendEntriesResponse::Success);
    assert_eq!(*follower.received.lock().unwrap(), [8]);
}

/// openraft would panic at a partial success without an entry.
#[tokio::test]
async fn the_first_entry_of_the_log_travels_alone() {
    let (follower, _server, link) = follower(Late::Entries).await;
    let first = || AppendEntriesRequest { prev_log_id: None, ..request(0, 0..3) };
    assert!(matches!(link.append(first(), LIMIT).await, Err(RPCError::Timeout(_))));
    follower.released.send_replace(true);
    assert_eq!(link.append(first(), LONG).await.unwrap(), AppendEntriesResponse::PartialSuccess(Some(id(0))));
    assert_eq!(*follower.received.lock().unwrap(), [0]);
}

#[tokio::test]
async fn heartbeats_report_no_success_after_a_transfer_has_failed() {
    let (_follower, _server, link) = follower(Late::Entries).await;
    let payload = encode_json(&request(4, [5])).unwrap();
    assert_eq!(link.connections.send_entries(payload, Duration::ZERO).await, Err(PeerCallError::Timeout));
    assert!(matches!(link.append(request(4, [5]), LIMIT).await, Err(RPCError::Timeout(_))));
}

#[tokio::test]
async fn a_conflict_that_was_overtaken_refuses_no_disk_but_a_later_one_does() {
    let (follower, _server, link) = follower(Late::Conflicts).await;
    let overtake = async {
        follower.heartbeats.subscribe().wait_for(|count| *count > 0).await.unwrap();
        assert_eq!(link.append(request(4, 5..8), LONG).await.unwrap(), AppendEntriesResponse::Success);
        follower.released.send_replace(true);
    };
    let (late, ()) = tokio::join!(link.append(request(6, []), LONG), overtake);
    assert_eq!(late.unwrap(), AppendEntriesResponse::Conflict);
    assert_eq!(link.stale_disks.recently(2), None);

    assert!(matches!(link.append(request(6, []), LONG).await, Err(RPCError::Unreachable(_))));
    assert_eq!(link.stale_disks.recently(2), Some(7));
}

#[tokio::test]
async fn a_closed_gate_stops_the_appends_of_its_term_only() {
    let (follower, _server, mut link) = follower(Late::Entries).await;
    link.gate.close(Vote::new_committed(3, 1));
    let refused: AppendOutcome<TestMember> = link.append_entries(request(4, []), RPCOption::new(LONG)).await;
    assert!(matches!(refused, Err(RPCError::Unreachable(_))));
    assert_eq!(*follower.heartbeats.borrow(), 0);
    let next_term = AppendEntriesRequest { vote: Vote::new_committed(4, 1), ..request(4, []) };
    assert_eq!(
        link.append_entries(next_term, RPCOption::new(LONG)).await.unwrap(),
        AppendEntriesResponse::Success
    );
}
