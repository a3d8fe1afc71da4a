//! Writes to PostgreSQL without hellojohn, to measure when the database itself took no writes.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use hellojohn_harness::cluster::PATIENCE;
use sqlx::{Connection as _, Executor as _, PgConnection};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

const PAUSE: Duration = Duration::from_millis(25);
const FAILOVER_LIMIT: Duration = Duration::from_secs(180);

const CREATE: &str = "CREATE TABLE IF NOT EXISTS drill_writes (id text DEFAULT gen_random_uuid())";
const INSERT: &str = "INSERT INTO drill_writes DEFAULT VALUES RETURNING id";
const MISSING: &str = "
    (SELECT unnest($1::text[]) EXCEPT SELECT id FROM drill_writes)
    UNION ALL (SELECT unnest($2::text[]) EXCEPT SELECT email FROM users)";

#[derive(Debug)]
struct WriterCommit {
    host: usize,
    id: String,
    sent: Instant,
    acknowledged: Instant,
}

/// Has a task for each host, so that a silent host cannot delay the first commit at the next primary.
#[derive(Debug)]
pub(super) struct IndependentWriter {
    dsns: Vec<String>,
    commits: watch::Sender<Vec<WriterCommit>>,
    /// The last error of each host that had one.
    errors: watch::Sender<BTreeMap<usize, String>>,
    _tasks: JoinSet<()>,
}

impl IndependentWriter {
    pub(super) fn start(dsn: &str) -> Result<Self, String> {
        let (user, hosts, database) = split_dsn(dsn)?;
        let dsns: Vec<String> = hosts.iter().map(|host| format!("{user}@{host}/{database}")).collect();
        let (commits, errors) = (watch::Sender::default(), watch::Sender::default());
        let tasks = dsns
            .iter()
            .zip(1..)
            .map(|(dsn, host)| keep_writing(dsn.clone(), host, commits.clone(), errors.clone()));
        Ok(Self { _tasks: tasks.collect(), dsns, commits, errors })
    }

    /// Waits until a host other than `except` commits a new write, and returns its number.
    pub(super) async fn wait_for_primary(&self, except: Option<usize>) -> Result<usize, String> {
        let (now, mut commits) = (Instant::now(), self.commits.subscribe());
        let is_new = |commit: &WriterCommit| commit.sent >= now && Some(commit.host) != except;
        let found = timeout(FAILOVER_LIMIT, commits.wait_for(|all| all.last().is_some_and(is_new))).await;
        let host = found.ok().and_then(|all| Some(all.ok()?.last()?.host));
        host.ok_or_else(|| self.explain_no_primary())
    }

    fn explain_no_primary(&self) -> String {
        let mut lines = vec![format!("PostgreSQL had no primary within {FAILOVER_LIMIT:?}")];
        let errors = self.errors.borrow();
        lines.extend(errors.iter().map(|(host, error)| format!("the last error at host {host}: {error}")));
        lines.join("\n    ")
    }

    pub(super) async fn find_primary_dsn(&self) -> Result<&str, String> {
        Ok(&self.dsns[self.wait_for_primary(None).await? - 1])
    }

    pub(super) fn commit_times(&self) -> Vec<Instant> {
        self.commits.borrow().iter().map(|commit| commit.acknowledged).collect()
    }

    /// Returns those of the writer's rows and of these users that the primary lacks.
    pub(super) async fn find_lost(&self, emails: &[String]) -> Result<Vec<String>, String> {
        let dsn = self.find_primary_dsn().await?;
        let ids: Vec<String> = self.commits.borrow().iter().map(|commit| commit.id.clone()).collect();
        let read = async {
            let mut connection = PgConnection::connect(dsn).await?;
            sqlx::query_scalar(MISSING).bind(ids).bind(emails).fetch_all(&mut connection).await
        };
        let lost = timeout(PATIENCE, read).await.map_err(|_| "the primary does not respond")?;
        lost.map_err(|error| format!("cannot read the writes back: {error}"))
    }
}

/// Runs until the writer is dropped.
async fn keep_writing(
    dsn: String,
    host: usize,
    commits: watch::Sender<Vec<WriterCommit>>,
    errors: watch::Sender<BTreeMap<usize, String>>,
) {
    loop {
        let Err(error) = write_while_primary(&dsn, host, &commits).await;
        errors.send_modify(|all| drop(all.insert(host, error.to_string())));
        sleep(PAUSE).await;
    }
}

async fn write_while_primary(
    dsn: &str,
    host: usize,
    commits: &watch::Sender<Vec<WriterCommit>>,
) -> sqlx::Result<Infallible> {
    let mut connection = PgConnection::connect(dsn).await?;
    while sqlx::query_scalar("SELECT pg_is_in_recovery()").fetch_one(&mut connection).await? {
        sleep(PAUSE).await;
    }
    connection.execute(CREATE).await?;
    loop {
        let sent = Instant::now();
        // The row can arrive before the commit, and only `fetch_all` surely reads to the end.
        for id in sqlx::query_scalar(INSERT).fetch_all(&mut connection).await? {
            commits
                .send_modify(|all| all.push(WriterCommit { host, id, sent, acknowledged: Instant::now() }));
        }
        sleep(PAUSE).await;
    }
}

/// Returns what comes before the hosts, the hosts, and what follows them.
pub(super) fn split_dsn(dsn: &str) -> Result<(&str, Vec<&str>, &str), &'static str> {
    const FORM: &str = "the DSN must look like postgres://USER@HOST,HOST,HOST/NAME";
    let (user, rest) = dsn.split_once('@').ok_or(FORM)?;
    let (hosts, database) = rest.split_once('/').ok_or(FORM)?;
    Ok((user, hosts.split(',').collect(), database))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_missing_primary_is_explained_by_the_error_of_each_host() {
        let writer =
            IndependentWriter::start("postgres://drill@127.0.0.1,127.0.0.2/drill?sslmode=mistyped").unwrap();
        let mut errors = writer.errors.subscribe();
        drop(timeout(PATIENCE, errors.wait_for(|all| all.len() == 2)).await.unwrap());
        let text = writer.explain_no_primary();
        assert!(text.contains("at host 1: ") && text.contains("at host 2: "), "{text}");
        assert_eq!(text.matches("mistyped").count(), 2, "{text}");
    }
}
