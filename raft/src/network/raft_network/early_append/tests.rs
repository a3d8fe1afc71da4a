use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use openraft::error::RaftError;
use openraft::network::{RPCOption, RaftNetwork};
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse};
use openraft::{CommittedLeaderId, Entry, EntryPayload};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

use super::super::tests::{LONG, Types, link, serve};
use super::super::{FRESHNESS_DIVISOR, PeerLink, decode_json};
use super::*;
use crate::log::AppendListener as _;
use crate::network::{Hello, PeerHandler, PeerRefusal, PeerServer, RpcKind};

type AppendRequest = AppendEntriesRequest<Types>;
type AppendAnswer = AppendEntriesResponse<u64>;

const TERM: u64 = 3;

fn id(index: u64) -> LogId<u64> {
    LogId::new(CommittedLeaderId::new(TERM, 1), index)
}

fn entry(index: u64) -> Entry<Types> {
    Entry { log_id: id(index), payload: EntryPayload::Normal(format!("entry {index}")) }
}

fn appended(indexes: impl IntoIterator<Item = u64>) -> Vec<AppendedEntry> {
    let json = |index| serde_json::to_vec(&entry(index)).unwrap().into();
    indexes
        .into_iter()
        .map(|index| AppendedEntry { log_id: id(index), json: json(index), is_membership: false })
        .collect()
}

/// openraft's append, which comes when the leader's disk has the entries.
fn request(before: u64, entries: impl IntoIterator<Item = u64>) -> AppendRequest {
    AppendEntriesRequest {
        vote: Vote::new_committed(TERM, 1),
        prev_log_id: Some(id(before)),
        entries: entries.into_iter().map(entry).collect(),
        leader_commit: Some(id(before)),
    }
}

/// Answers appends as configured, one for each permit.
struct FakeFollower {
    seen: Mutex<Vec<AppendRequest>>,
    /// The higher vote with which it answers.
    higher: Mutex<Option<Vote<u64>>>,
    leave: Semaphore,
}

impl FakeFollower {
    fn new(leave: usize) -> Arc<Self> {
        let (seen, higher) = (Mutex::default(), Mutex::default());
        Arc::new(Self { seen, higher, leave: Semaphore::new(leave) })
    }

    /// First and last index in each append, in the order of arrival.
    fn ranges(&self) -> Vec<Option<(u64, u64)>> {
        let range = |request: &AppendRequest| {
            Some((request.entries.first()?.log_id.index, request.entries.last()?.log_id.index))
        };
        self.seen.lock().unwrap().iter().map(range).collect()
    }

    async fn has_seen(&self, appends: usize) {
        let deadline = Instant::now() + LONG;
        while self.seen.lock().unwrap().len() < appends {
            assert!(Instant::now() < deadline, "{:?}", self.ranges());
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
}

impl PeerHandler for FakeFollower {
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
            self.seen.lock().unwrap().push(decode_json(&payload)?);
            self.leave.acquire().await.unwrap().forget();
            let higher = *self.higher.lock().unwrap();
            let answer = higher.map_or(AppendEntriesResponse::Success, AppendEntriesResponse::HigherVote);
            encode_json(&Ok::<_, RaftError<u64>>(answer))
        }
        .boxed()
    }
}

async fn follow(follower: &Arc<FakeFollower>) -> (PeerServer, PeerLink) {
    let handler: Arc<dyn PeerHandler> = Arc::<FakeFollower>::clone(follower);
    let server = serve(handler).await;
    let link = link(&server.local_addr().to_string()).await;
    (server, link)
}

async fn ask(link: &mut PeerLink, request: AppendRequest) -> AppendAnswer {
    RaftNetwork::<Types>::append_entries(link, request, RPCOption::new(LONG)).await.unwrap()
}

fn tell(link: &PeerLink, entries: Vec<AppendedEntry>) {
    Arc::clone(&link.sender).appended(entries);
}

#[test]
fn an_early_append_is_openrafts_own() {
    let entries = appended(5..8);
    let (payload, last) = encode(Vote::new_committed(TERM, 1), id(4), entries.iter()).unwrap();
    assert_eq!(last, id(7));
    let decoded: AppendRequest = decode_json(&payload).unwrap();
    let meant = AppendEntriesRequest { leader_commit: None, ..request(4, 5..8) };
    assert_eq!(format!("{decoded:?}"), format!("{meant:?}"));
}

#[test]
fn only_entries_without_a_gap_and_of_one_leader_are_kept_and_not_too_many() {
    let (vote, mut recent) = (Vote::new_committed(TERM, 1), RecentEntries::default());
    let after = |recent: &RecentEntries, vote, matched| {
        recent.after(vote, id(matched)).map(|entry| entry.log_id.index).collect::<Vec<_>>()
    };
    appended(5..8).into_iter().for_each(|entry| recent.push(entry));
    assert_eq!(after(&recent, vote, 4), [5, 6, 7]);
    assert_eq!(after(&recent, vote, 6), [7]);
    assert!(after(&recent, vote, 7).is_empty());
    assert!(after(&recent, vote, 3).is_empty(), "entry 4 is not here");
    assert!(after(&recent, Vote::new_committed(TERM, 2), 4).is_empty(), "another leader's");
    recent.push(appended([9]).remove(0));
    assert_eq!(after(&recent, vote, 8), [9]);
    assert!(after(&recent, vote, 6).is_empty(), "what was before the gap is gone");
    let later = LogId::new(CommittedLeaderId::new(TERM + 1, 1), 10);
    recent.push(AppendedEntry { log_id: later, json: Bytes::from_static(b"{}"), is_membership: false });
    assert!(after(&recent, vote, 8).is_empty());

    appended(20..4_000).into_iter().for_each(|entry| recent.push(entry));
    assert_eq!(recent.entries.len(), MAX_RECENT);
    assert_eq!(after(&recent, vote, 3_500).len(), MAX_ENTRIES);
    let large = Bytes::from(vec![b' '; MAX_BYTES + 1]);
    for index in 4_000..4_010 {
        recent.push(AppendedEntry { log_id: id(index), json: large.clone(), is_membership: false });
    }
    assert!(recent.bytes <= MAX_RECENT_BYTES);
    assert!(after(&recent, vote, 4_008).is_empty(), "openraft sends large entries");
}

#[tokio::test]
async fn a_follower_gets_entries_before_openraft_asks_and_openraft_finds_the_answer() {
    let follower = FakeFollower::new(100);
    let (_server, mut link) = follow(&follower).await;
    assert_eq!(ask(&mut link, request(4, [])).await, AppendEntriesResponse::Success);
    tell(&link, appended(5..7));
    follower.has_seen(2).await;
    assert_eq!(ask(&mut link, request(4, 5..7)).await, AppendEntriesResponse::Success);
    assert_eq!(follower.ranges(), [None, Some((5, 6))], "openraft's own append was never sent");
}

#[tokio::test]
async fn entries_that_gather_during_an_append_go_with_the_next() {
    let follower = FakeFollower::new(1);
    let (_server, mut link) = follow(&follower).await;
    ask(&mut link, request(4, [])).await;
    tell(&link, appended([5]));
    follower.has_seen(2).await;
    tell(&link, appended([6]));
    tell(&link, appended(7..9));
    let asking = tokio::spawn(async move { ask(&mut link, request(4, 5..8)).await });
    follower.leave.add_permits(100);
    assert_eq!(asking.await.unwrap(), AppendEntriesResponse::Success);
    assert_eq!(follower.ranges(), [None, Some((5, 5)), Some((6, 8))]);
}

/// Waits until no early append is in progress, and returns the last entry that the follower has acknowledged.
async fn settled(link: &PeerLink) -> Option<LogId<u64>> {
    let mut changes = link.connections.progress.subscribe();
    let settled = timeout(LONG, changes.wait_for(|progress| progress.sending.is_none())).await.unwrap();
    settled.unwrap().matched.map(|(matched, _)| matched)
}

#[tokio::test]
async fn a_follower_that_disagrees_is_left_to_openraft() {
    let follower = FakeFollower::new(100);
    let (_server, mut link) = follow(&follower).await;
    ask(&mut link, request(4, [])).await;
    let higher = Vote::new(TERM + 1, 2);
    *follower.higher.lock().unwrap() = Some(higher);
    tell(&link, appended([5]));
    assert_eq!(settled(&link).await, None);
    tell(&link, appended([6]));
    assert_eq!(ask(&mut link, request(4, [5])).await, AppendEntriesResponse::HigherVote(higher));
    assert_eq!(follower.ranges(), [None, Some((5, 5)), Some((5, 5))]);
    *follower.higher.lock().unwrap() = None;
    assert_eq!(ask(&mut link, request(4, [5])).await, AppendEntriesResponse::Success);
    assert_eq!(settled(&link).await, Some(id(6)), "it follows again, and the gathered entries were sent");
}

#[tokio::test]
async fn an_old_acknowledgement_does_not_answer_openraft() {
    let follower = FakeFollower::new(100);
    let (_server, mut link) = follow(&follower).await;
    ask(&mut link, request(4, [])).await;
    tell(&link, appended([5]));
    assert_eq!(settled(&link).await, Some(id(5)));
    link.connections.progress.send_modify(|progress| {
        let (_, at) = progress.matched.as_mut().unwrap();
        *at -= LONG / FRESHNESS_DIVISOR;
    });
    assert_eq!(ask(&mut link, request(4, [5])).await, AppendEntriesResponse::Success);
    assert_eq!(follower.ranges(), [None, Some((5, 5)), None], "a heartbeat renews it");
}

/// openraft sends the final membership only to the nodes that stay.
#[tokio::test]
async fn a_membership_and_later_entries_reach_only_a_follower_to_which_openraft_sends_it() {
    let follower = FakeFollower::new(100);
    let (_server, mut link) = follow(&follower).await;
    ask(&mut link, request(4, [])).await;
    let mut entries = appended(5..7);
    entries[0].is_membership = true;
    tell(&link, entries);
    assert_eq!(settled(&link).await, Some(id(4)));
    ask(&mut link, request(4, [5])).await;
    assert_eq!(settled(&link).await, Some(id(6)));
    assert_eq!(follower.ranges(), [None, Some((5, 5)), Some((6, 6))]);
}

#[tokio::test]
async fn a_peer_gets_nothing_early_without_an_append_of_openraft_under_this_vote() {
    let follower = FakeFollower::new(100);
    let (_server, mut link) = follow(&follower).await;
    tell(&link, appended([5]));
    let mut former = request(4, []);
    former.vote = Vote::new_committed(TERM - 1, 1);
    ask(&mut link, former).await;
    tell(&link, appended([6]));
    // Arrives after all earlier appends.
    ask(&mut link, request(6, [7])).await;
    assert_eq!(follower.ranges(), [None, Some((7, 7))]);
}
