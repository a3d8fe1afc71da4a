//! A proxy before stand-ins for the nodes, which fail at the moment that a check needs.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::curl::{Curl, NOTICED, Request};
use super::protocols;
use super::proxies::Proxy;
use crate::net::NODES;
use crate::run::DrillRun;
use hellojohn_harness::process::NodeProcess;
use hellojohn_harness::until;

const PORT: u16 = 17191;
/// A path of people and one of administrators: HAProxy has a pool for each.
pub(super) const PEOPLE: &str = "/v1/x";
pub(super) const ADMINISTRATORS: &str = "/v1/admin/x";
/// A stand-in dies under a request with this query.
const DIE: &str = "?die";
/// A stand-in answers a request with this query with 503.
const UNAVAILABLE: &str = "?unavailable";
/// A stand-in holds a request with this query until it is released, or the proxy hangs up.
const HOLD: &str = "?hold";
/// Longer than HAProxy takes to cut the requests of a silent node.
const DRAIN: Duration = Duration::from_secs(8);
const POLL: Duration = Duration::from_millis(50);
/// A request that waits for a new primary of PostgreSQL.
pub(super) const WAITING_LOGIN: &str = "/v1/auth/login";
pub(super) const LONG_POLL: &str = "/v1/admin/events";
pub(super) const WEBSOCKET: &str = "/v1/me/events";
/// A second more than a node is silent at any of these paths.
const SILENCE: Duration = Duration::from_secs(31);
/// A frame of RFC 6455.
pub(super) const PING: [u8; 2] = [0x89, 0];
/// For the key of RFC 6455 section 1.3.
const UPGRADED: &str = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
    Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n";
const WRITES: [&[&str]; 3] = [&["-X", "POST", "-d", "x"], &["-X", "PUT", "-d", "x"], &["-X", "DELETE"]];
/// So many requests in a row reach every node that the proxy uses.
const ROUND: usize = 3 * NODES;

/// What a stand-in is told, and what it has seen.
#[derive(Debug, Default)]
pub(super) struct State {
    /// It fails the check for the leader.
    pub(super) is_follower: AtomicBool,
    not_ready: AtomicBool,
    /// Requests for [`PEOPLE`] and [`ADMINISTRATORS`].
    requests: AtomicU64,
    /// It accepts no connection and answers nothing, as a frozen process does.
    pub(super) is_silent: AtomicBool,
    /// Requests for [`HOLD`] whose connection is open.
    held: AtomicU64,
    released: AtomicBool,
    /// It refuses new connections and keeps the open ones, as a node does after `HTTP_SHUTDOWN_DELAY`.
    draining: CancellationToken,
}

#[derive(Debug)]
pub(super) struct StandIn {
    pub(super) address: String,
    pub(super) state: Arc<State>,
    listening: JoinSet<()>,
}

/// Starts the stand-ins, and the proxy before them.
pub(super) async fn start(
    run: &mut DrillRun,
    proxy: &Proxy,
) -> Result<(Vec<StandIn>, Curl, NodeProcess), String> {
    let mut nodes = Vec::new();
    for _ in 0..NODES {
        nodes.push(StandIn::start().await.map_err(|error| format!("no stand-in for a node: {error}"))?);
    }
    let addresses: Vec<String> = nodes.iter().map(|node| node.address.clone()).collect();
    let process = proxy.start(run, &format!("{}-of-stand-ins", proxy.program), PORT, &addresses)?;
    let curl = Curl::new(run, PORT);
    curl.until(PEOPLE, 200).await?;
    Ok((nodes, curl, process))
}

/// Checks what the proxy repeats and cuts, and whom it leaves out.
pub(super) async fn check(run: &mut DrillRun, proxy: &Proxy) -> Result<(), String> {
    let (mut nodes, curl, mut process) = start(run, proxy).await?;
    protocols::long_and_large_requests_arrive(run, &curl).await?;
    begun_once(run, &curl, &nodes).await?;
    kept_after_503(run, &curl, &nodes).await?;
    not_ready(run, &curl, &nodes).await?;
    hang_up_arrives(&curl, &nodes).await?;
    if proxy.cuts_silent_nodes {
        silent_node_is_cut(run, &curl, &nodes).await?;
    }
    refused(run, &curl, &mut nodes).await?;
    draining_node_finishes(run, &curl, &nodes).await?;
    process.kill9()
}

/// A write whose node dies is not sent to another one, whatever the client speaks and whether its connection is new.
async fn begun_once(run: &mut DrillRun, curl: &Curl, nodes: &[StandIn]) -> Result<(), String> {
    for path in [PEOPLE, ADMINISTRATORS] {
        let deadly = format!("{path}{DIE}");
        for write in WRITES {
            for version in ["--http1.1", "--http2"] {
                let args = [write, &[version]].concat();
                let (read, write): (Request, Request) = ((path, &[version]), (&deadly, &args));
                for (requests, expected) in [(vec![write], vec![502]), (vec![read, write], vec![200, 502])] {
                    let before = seen(nodes);
                    let said = curl.statuses(&requests).await?;
                    let arrived = seen(nodes) - before;
                    run.expect(
                        said == expected && usize::try_from(arrived) == Ok(requests.len()),
                        &format!("{requests:?} arrive once and are {expected:?}, not {arrived} and {said:?}"),
                    );
                }
            }
        }
    }
    Ok(())
}

/// A node's 503 reaches the client, is not repeated, and takes no node out.
async fn kept_after_503(run: &mut DrillRun, curl: &Curl, nodes: &[StandIn]) -> Result<(), String> {
    let (path, before) = (format!("{PEOPLE}{UNAVAILABLE}"), seen(nodes));
    let statuses = curl.statuses(&[(path.as_str(), &[][..]); ROUND]).await?;
    let arrived = seen(nodes) - before;
    run.expect(
        statuses == [503; ROUND] && usize::try_from(arrived) == Ok(ROUND),
        &format!("{ROUND} requests arrive once and are 503, not {arrived} and {statuses:?}"),
    );
    run.expect(reached(curl, nodes).await.is_some(), "nodes that have answered 503 stay in the pool");
    Ok(())
}

/// A node whose `/readyz` fails gets no people. Keys are served when it fails everywhere.
async fn not_ready(run: &mut DrillRun, curl: &Curl, nodes: &[StandIn]) -> Result<(), String> {
    let (first, others) = nodes.split_at(1);
    set_ready(first, false);
    until("a node that is not ready is left out", NOTICED, async || {
        (reached(curl, first).await? == 0).then_some(())
    })
    .await?;
    set_ready(others, false);
    curl.until(PEOPLE, 503).await?;
    for path in
        ["/.well-known/jwks.json", "/.well-known/jwks/a.json", "/t/a/.well-known/openid-configuration"]
    {
        let status = curl.status(path, &[]).await?;
        run.expect(status == 200, &format!("{path} is served while no node is ready, not {status}"));
    }
    set_ready(nodes, true);
    until_all_are_used(curl, nodes, "a node that is ready again is used").await
}

/// A write that a node refuses goes to another one, before the health checks have noticed.
async fn refused(run: &mut DrillRun, curl: &Curl, nodes: &mut [StandIn]) -> Result<(), String> {
    if let Some(first) = nodes.first_mut() {
        first.listening.shutdown().await;
    }
    let writes = WRITES.iter().cycle().take(ROUND);
    let writes: Vec<Request> = writes.flat_map(|args| [(PEOPLE, *args), (ADMINISTRATORS, *args)]).collect();
    let said = curl.statuses(&writes).await?;
    let holds = said.iter().all(|status| *status == 200);
    run.expect(holds, &format!("a node that refuses connections costs no write: {said:?}"));
    Ok(())
}

/// A node learns that a client has given up. Otherwise it would rotate a refresh token that nobody receives.
async fn hang_up_arrives(curl: &Curl, nodes: &[StandIn]) -> Result<(), String> {
    for path in [PEOPLE, ADMINISTRATORS] {
        for version in ["--http1.1", "--http2"] {
            let (path, args) = (format!("{path}{HOLD}"), ["-m60", "-dx", version]);
            // The end of this `select` kills curl.
            tokio::select! {
                status = curl.status(&path, &args) => return Err(format!("{path} is not held: {status:?}")),
                held = until_held(nodes, 1) => held?,
            }
            let hung_up = until_held(nodes, 0).await;
            hung_up
                .map_err(|error| format!("the hang-up of {path} by {version} is not passed on: {error}"))?;
        }
    }
    Ok(())
}

/// A write at a node that falls silent gets 502 long before the proxy's timeout, and is not sent to another node.
async fn silent_node_is_cut(run: &mut DrillRun, curl: &Curl, nodes: &[StandIn]) -> Result<(), String> {
    for (path, version) in [(PEOPLE, "--http1.1"), (ADMINISTRATORS, "--http2")] {
        let (path, before) = (format!("{path}{HOLD}"), seen(nodes));
        let silence = async {
            until_held(nodes, 1).await?;
            for StandIn { state, .. } in nodes {
                state.is_silent.store(state.held.load(Ordering::Relaxed) > 0, Ordering::Relaxed);
            }
            until_held(nodes, 0).await
        };
        // On a connection that has had a response, a client would repeat a write that ends without one.
        let requests: [Request; 2] = [("/livez", &[version]), (&path, &["-m20", "-dx", version])];
        let (status, cut) = tokio::join!(curl.statuses(&requests), silence);
        let arrived = seen(nodes) - before;
        run.expect(
            cut.is_ok() && status == Ok(vec![200, 502]) && arrived == 1,
            &format!("{path} at a silent node arrives once and is 502, not {arrived} and {status:?}"),
        );
        for node in nodes {
            node.state.is_silent.store(false, Ordering::Relaxed);
        }
        until_all_are_used(curl, nodes, "a node that was silent is used again").await?;
    }
    Ok(())
}

/// A node that drains finishes its requests, although it fails its health checks and then refuses them.
async fn draining_node_finishes(run: &mut DrillRun, curl: &Curl, nodes: &[StandIn]) -> Result<(), String> {
    let [user, administrator] = [PEOPLE, ADMINISTRATORS].map(|path| format!("{path}{HOLD}"));
    let drain = async {
        until_held(nodes, 2).await?;
        set_ready(nodes, false);
        curl.until(PEOPLE, 503).await?;
        for node in nodes {
            node.state.draining.cancel();
        }
        sleep(DRAIN).await;
        for node in nodes {
            node.state.released.store(true, Ordering::Relaxed);
        }
        Ok::<(), String>(())
    };
    let args = ["-m60", "-dx"];
    let (user, administrator, drained) =
        tokio::join!(curl.status(&user, &args), curl.status(&administrator, &args), drain);
    run.expect(
        user == Ok(200) && administrator == Ok(200),
        &format!("the requests of a draining node are answered: {user:?}, {administrator:?}"),
    );
    drained
}

async fn until_all_are_used(curl: &Curl, nodes: &[StandIn], what: &str) -> Result<(), String> {
    for node in nodes.chunks(1) {
        until(what, NOTICED, async || (reached(curl, node).await? > 0).then_some(())).await?;
    }
    Ok(())
}

async fn until_held(nodes: &[StandIn], count: u64) -> Result<(), String> {
    let held = || nodes.iter().map(|node| node.state.held.load(Ordering::Relaxed)).sum::<u64>();
    until(&format!("{count} held requests"), NOTICED, async || (held() == count).then_some(())).await
}

/// How many of a round of requests reach these nodes; nothing unless all succeed.
async fn reached(curl: &Curl, nodes: &[StandIn]) -> Option<u64> {
    let before = seen(nodes);
    let said = curl.statuses(&[(PEOPLE, &[][..]); ROUND]).await.ok()?;
    (said == [200; ROUND]).then(|| seen(nodes) - before)
}

pub(super) fn seen(nodes: &[StandIn]) -> u64 {
    nodes.iter().map(|node| node.state.requests.load(Ordering::Relaxed)).sum()
}

fn set_ready(nodes: &[StandIn], ready: bool) {
    for node in nodes {
        node.state.not_ready.store(!ready, Ordering::Relaxed);
    }
}

impl StandIn {
    async fn start() -> std::io::Result<Self> {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await?;
        let address = listener.local_addr()?.to_string();
        let (state, mut listening) = (Arc::<State>::default(), JoinSet::new());
        let shared = Arc::clone(&state);
        listening.spawn(async move {
            // The connections end with this task.
            let mut connections = JoinSet::new();
            while let Some(Ok((stream, _))) = shared.draining.run_until_cancelled(listener.accept()).await {
                connections.spawn(answer(stream, Arc::clone(&shared)));
                wait_while_silent(&shared).await;
            }
            drop(listener);
            connections.join_all().await;
        });
        Ok(Self { address, state, listening })
    }
}

/// Answers the requests of one connection. At [`DIE`] it ends the connection, as a node does that is killed.
async fn answer(stream: TcpStream, state: Arc<State>) -> Option<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            stream.read_line(&mut head).await.ok().filter(|read| *read > 0)?;
        }
        head.make_ascii_lowercase();
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        stream.read_exact(&mut vec![0; length.unwrap_or(0)]).await.ok()?;
        let target = head.split(' ').nth(1)?;
        if target.starts_with(PEOPLE) || target.starts_with(ADMINISTRATORS) {
            state.requests.fetch_add(1, Ordering::Relaxed);
        }
        if target.ends_with(DIE) {
            return None;
        }
        if target.ends_with(HOLD) {
            hold(&mut stream, &state).await?;
        }
        wait_while_silent(&state).await;
        if target == WEBSOCKET && head.contains("upgrade: websocket") && head.contains("connection: upgrade")
        {
            stream.write_all(UPGRADED.as_bytes()).await.ok()?;
            sleep(SILENCE).await;
            return stream.write_all(&PING).await.ok();
        }
        if target == LONG_POLL || target == WAITING_LOGIN {
            sleep(SILENCE).await;
        }
        // As during a failover of PostgreSQL, only the check for load balancers passes.
        let lacks_role = target.contains("role=leader") && state.is_follower.load(Ordering::Relaxed);
        let is_ready = target.contains("for=lb") && !lacks_role && !state.not_ready.load(Ordering::Relaxed);
        let fails = target.ends_with(UNAVAILABLE) || (target.starts_with("/readyz") && !is_ready);
        let status = if fails { "503 Service Unavailable" } else { "200 OK" };
        stream.write_all(format!("HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n").as_bytes()).await.ok()?;
    }
}

async fn wait_while_silent(state: &State) {
    while state.is_silent.load(Ordering::Relaxed) {
        sleep(POLL).await;
    }
}

/// Waits until the request is released. `None` if the proxy hangs up before that.
async fn hold(stream: &mut BufReader<TcpStream>, state: &State) -> Option<()> {
    state.held.fetch_add(1, Ordering::Relaxed);
    let mut is_open = true;
    while is_open && !state.released.load(Ordering::Relaxed) {
        is_open = timeout(POLL, stream.read_u8()).await.is_err();
    }
    state.held.fetch_sub(1, Ordering::Relaxed);
    is_open.then_some(())
}
