//! Each schedule ends with a check that would go wrong without one rule of `src/store/standbys/`.

use std::time::Duration;

use futures::future::join_all;

use super::servers::{A, B, OUTSIDER, PRIMARY};
use super::{CheckingCluster, NODE, SessionTokens};
use crate::cluster::backups::{assert_refused, command, path_in};
use crate::harness::cluster::NAMES;
use crate::harness::postgres::TestDb;
use crate::harness::proxies::database_link::DatabaseLink;

const WAITING_COMMIT: &str = "FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND pid IN \
    (SELECT pid FROM pg_locks WHERE relation = 'token_families'::regclass AND mode = 'RowExclusiveLock')";

impl CheckingCluster {
    /// A has at least as much WAL as B afterwards, so B can follow it.
    async fn cut_off_standbys(&self) {
        self.servers.cut_off(B).await;
        self.servers.catch_up(A, PRIMARY).await;
        self.servers.cut_off(A).await;
    }

    /// An ordinary failover, after which the session must still be there to revoke.
    async fn fail_over_and_revoke(&mut self, session: &SessionTokens) {
        self.servers.kill(PRIMARY);
        self.servers.promote(A).await;
        self.servers.follow(B, A).await;
        self.expect_decision(session, 200).await;
        self.revoke(session).await;
        self.expect_decision(session, 401).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revocation_that_only_another_standby_or_none_has_is_not_acknowledged() {
    let mut cluster = CheckingCluster::start().await;
    let (first, second) = cluster.log_in_twice().await;
    cluster.servers.run(OUTSIDER).await;
    cluster.servers.follow(OUTSIDER, PRIMARY).await;
    cluster.cut_off_standbys().await;
    cluster.try_to_revoke(&first).await.expect(503);
    let readiness = cluster.wait_for_outage().await.to_string();
    assert!(readiness.contains("no standby of the DSN confirms"), "{readiness}");

    // Patroni starts a primary like this after a reboot.
    cluster.servers.set(PRIMARY, "synchronous_standby_names", "").await;
    cluster.try_to_revoke(&second).await.expect(503);
    cluster.fail_over_and_revoke(&first).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_command_that_ends_all_sessions_needs_a_standby_too() {
    let cluster = CheckingCluster::start().await;
    let arguments = ["databases", "end-sessions", "--yes", "--global-only"];
    let end_sessions = || tokio::task::block_in_place(|| command(&cluster.nodes, &arguments, &[]));
    let ended = end_sessions();
    assert!(ended.status.success(), "{ended:?}");
    cluster.servers.set(PRIMARY, "synchronous_standby_names", "").await;
    cluster.cut_off_standbys().await;
    assert_refused(&end_sessions(), 1, "no standby");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revocation_whose_wait_was_cancelled_is_not_acknowledged() {
    Box::pin(end_wait_and_repeat("pg_cancel_backend")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repeated_revocation_that_finds_nothing_to_revoke_is_not_acknowledged() {
    Box::pin(end_wait_and_repeat("pg_terminate_backend")).await;
}

async fn end_wait_and_repeat(function: &str) {
    let mut cluster = CheckingCluster::start().await;
    let (session, _) = cluster.log_in_twice().await;
    cluster.cut_off_standbys().await;
    let end_wait = async {
        // On a slow machine the watcher is first, and the request never begins.
        loop {
            cluster.servers.sql(PRIMARY, &format!("SELECT {function}(pid) {WAITING_COMMIT}")).await;
        }
    };
    let first = tokio::select! {
        response = cluster.try_to_revoke(&session) => response,
        () = end_wait => return,
    };
    first.expect(503);
    cluster.try_to_revoke(&session).await.expect(503);
    cluster.fail_over_and_revoke(&session).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restarted_standby_counts_only_after_it_has_replayed_its_own_wal() {
    let mut cluster = CheckingCluster::start().await;
    let (revoked, live) = cluster.log_in_twice().await;
    // After its restart, A then has the session before it has replayed anything.
    cluster.servers.sql(PRIMARY, "CHECKPOINT").await;
    cluster.replicate().await;
    cluster.servers.sql(A, "CHECKPOINT").await;
    // The pause comes first: a standby that is delaying a commit does not pause until the delay is over.
    cluster.servers.pause_replay(A).await;
    cluster.servers.set(A, "recovery_min_apply_delay", "1h").await;
    cluster.servers.cut_off(B).await;
    cluster.revoke(&revoked).await;
    cluster.servers.kill(PRIMARY);
    cluster.servers.kill(A);
    cluster.servers.run(A).await;
    assert_eq!(cluster.servers.sql(A, "SELECT (pg_last_wal_receive_lsn() IS NULL)::text").await, "true");
    cluster.expect_wait(&revoked).await;

    // Its received position is now the start of the segment, and so below that of B.
    cluster.servers.set(A, "recovery_min_apply_delay", "0").await;
    cluster.expect_decision(&live, 200).await;
    cluster.expect_wait(&revoked).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_that_is_further_on_another_timeline_proves_nothing() {
    let mut cluster = CheckingCluster::start().await;
    let (revoked, live) = cluster.log_in_twice().await;
    cluster.servers.links[PRIMARY].stop();
    cluster.wait_for_outage().await;
    cluster.servers.catch_up(A, PRIMARY).await;
    cluster.servers.set(A, "synchronous_standby_names", "").await;
    cluster.servers.promote(A).await;
    for _ in 0..4 {
        cluster
            .servers
            .sql(PRIMARY, "SELECT pg_logical_emit_message(true, 'bulk', ''), pg_switch_wal()")
            .await;
    }
    cluster.servers.catch_up(B, PRIMARY).await;
    cluster
        .nodes
        .until(NODE, "the refusal", |answer| answer.json().to_string().contains("no standby of the DSN"))
        .await;
    cluster.try_to_revoke(&revoked).await.expect(503);

    cluster.servers.copy(A, &[PRIMARY]).await;
    cluster.servers.run(PRIMARY).await;
    cluster.servers.follow(PRIMARY, A).await;
    cluster.servers.links[PRIMARY].start();
    cluster.revoke(&revoked).await;
    cluster.servers.kill(A);
    cluster.expect_decision(&live, 200).await;
    cluster.expect_wait(&revoked).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_replay_lets_checks_wait_also_while_it_resumes() {
    let mut cluster = CheckingCluster::start().await;
    let (revoked, live) = cluster.log_in_twice().await;
    cluster.servers.pause_replay(A).await;
    cluster.servers.cut_off(B).await;
    cluster.revoke(&revoked).await;
    cluster.servers.kill(PRIMARY);
    cluster.expect_wait(&revoked).await;

    let resume = async {
        tokio::time::sleep(Duration::from_millis(300)).await;
        cluster.servers.sql(A, "SELECT pg_wal_replay_resume()").await;
        cluster.expect_decision(&live, 200).await;
    };
    tokio::join!(join_all([(); 4].map(|()| cluster.expect_wait(&revoked))), resume);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_standby_with_half_a_record_lets_checks_wait() {
    let mut cluster = CheckingCluster::start().await;
    let (live, _) = cluster.log_in_twice().await;
    let socket = format!("{}/.s.PGSQL.5432", cluster.servers.socket(PRIMARY));
    let slow = DatabaseLink::to_socket(socket, String::new()).await;
    let through_link = format!("host=127.0.0.1 port={} user=postgres sslmode=disable", slow.port);
    cluster.servers.cut_off(A).await;
    cluster.servers.set(A, "primary_conninfo", &through_link).await;
    cluster.servers.catch_up(A, PRIMARY).await;
    slow.slow_down(Duration::from_millis(200));
    cluster
        .servers
        .sql(PRIMARY, "SELECT pg_logical_emit_message(true, 'import', repeat('x', 30000000))")
        .await;
    cluster.servers.wait_until(A, "pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn() > 100000").await;
    cluster.servers.kill(PRIMARY);
    slow.stop();
    cluster.expect_wait(&live).await;

    // The promoted server commits nothing until the other one follows, which checks do not wait for.
    cluster.servers.promote(A).await;
    cluster.expect_decision(&live, 200).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_token_that_one_standby_lacks_is_not_refused() {
    let mut cluster = CheckingCluster::start().await;
    let (older, _) = cluster.log_in_twice().await;
    cluster.servers.cut_off(B).await;
    let newer = cluster.log_in().await;
    cluster.servers.kill(PRIMARY);
    cluster.expect_decision(&older, 200).await;
    cluster.expect_wait(&newer).await;

    cluster.servers.promote(A).await;
    cluster.expect_decision(&older, 200).await;
    cluster.servers.follow(B, A).await;
    cluster.expect_decision(&newer, 200).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_standbys_that_have_gone_back_in_time_decide_nothing() {
    let mut cluster = CheckingCluster::start().await;
    let (revoked, _) = cluster.log_in_twice().await;
    cluster.servers.copy(PRIMARY, &[OUTSIDER]).await;
    cluster.revoke(&revoked).await;
    let number = cluster.servers.sql(PRIMARY, "SELECT (max(number) + 1)::text FROM node_heartbeats").await;
    cluster
        .servers
        .wait_until(PRIMARY, &format!("(SELECT max(number) FROM node_heartbeats) > {number}"))
        .await;
    cluster.servers.kill(PRIMARY);
    cluster.servers.run(OUTSIDER).await;
    cluster.servers.copy(OUTSIDER, &[A, B]).await;
    for standby in [A, B] {
        cluster.servers.run(standby).await;
        cluster.servers.set(standby, "primary_conninfo", "host=/nowhere").await;
        cluster.servers.wait_until(standby, "pg_last_wal_receive_lsn() IS NOT NULL").await;
    }
    // A circuit breaker may be open at first.
    for _ in 0..3 {
        cluster.expect_wait(&revoked).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_has_missed_the_move_of_a_tenant_checks_none_of_its_tokens() {
    let (mut cluster, own) = (Box::pin(CheckingCluster::start_with(3, &[])).await, TestDb::empty().await);
    let (revoked, _) = cluster.log_in_twice().await;
    cluster.nodes.stop(NODE);
    // The old rows stay until all nodes may have heard of the move. Here they stay for good.
    let keep_rows = "CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'; \
        CREATE TRIGGER keep BEFORE DELETE ON users FOR EACH ROW EXECUTE FUNCTION keep(); \
        CREATE TRIGGER keep BEFORE DELETE ON token_families FOR EACH ROW EXECUTE FUNCTION keep(); \
        CREATE TRIGGER keep BEFORE DELETE ON tenant_lives FOR EACH ROW EXECUTE FUNCTION keep()";
    cluster.servers.sql(PRIMARY, keep_rows).await;
    let (file, url) = (path_in(&cluster.nodes, "acme.dsn"), cluster.nodes.url(cluster.nodes.leader().await));
    std::fs::write(&file, own.dsn()).unwrap();
    let caller = [("HELLOJOHN_ADMIN_URL", url.as_str()), ("HELLOJOHN_BEARER", &cluster.admin)];
    let arguments = ["tenants", "move", "acme", "--to-dsn-file", &file];
    let moved = tokio::task::block_in_place(|| command(&cluster.nodes, &arguments, &caller));
    assert!(moved.status.success(), "{moved:?}");
    cluster.api = cluster.nodes.api(NAMES[1]);
    cluster.revoke(&revoked).await;
    cluster.replicate().await;

    NAMES[1..].iter().for_each(|name| cluster.nodes.kill9(name));
    cluster.servers.kill(PRIMARY);
    cluster.nodes.start_node(NODE);
    cluster.wait_for_outage().await;
    cluster.api = cluster.nodes.api(NODE);
    cluster.expect_wait(&revoked).await;
}
