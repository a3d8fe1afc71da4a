//! The formats of log collectors.

use std::sync::Arc;
use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::CollectorFormat::{Datadog, Elasticsearch, JsonLines, Loki, Splunk};
use hellojohn_domain::runtime::clock::Clock as _;
use serde_json::{Map, Value, json};

use crate::harness::stand_ins::log_collector::{FakeCollector, POISON};
use crate::world::{World, call, slug};

/// `$2` rows whose `target` is their number. Row 700 is poison, and the last one is late.
const ADD_ROWS: &str = "INSERT INTO pending_audit (owner, webhook, expires_at, item) \
    SELECT 'acme', $1, now() + interval '7 days', jsonb_build_object('id', md5(n::text)::uuid, \
        'at', CASE WHEN n = $2 THEN $4 ELSE $3 END, 'target', CASE WHEN n = 700 THEN $5 ELSE n::text END, \
        'tenant_id', 'acme', 'action', 'user.login', 'outcome', 'ok', 'request_id', 'request') \
    FROM generate_series(1, $2) n ORDER BY n";
/// Reads only the oldest waiting row of each webhook.
const BACKLOG: &str = "SELECT COALESCE(sum(last_seq + 1 - (SELECT min(seq) FROM webhook_outbox o \
    WHERE o.tenant = s.tenant AND o.webhook = s.webhook AND state = 'waiting')), 0)::bigint FROM webhook_states s";

/// A collector of each format, with a backlog.
pub(crate) struct CollectorOutage {
    pub(crate) world: World,
    collectors: Vec<FakeCollector>,
    rows: i32,
}

impl CollectorOutage {
    /// Queues more than 700 rows while all collectors are down. With `bulk_url`, Elasticsearch has no stand-in.
    pub(crate) async fn begin(rows: i32, bulk_url: Option<&str>) -> Self {
        let (world, mut collectors, mut webhooks) = (World::new().await, Vec::new(), Map::new());
        for (name, format) in [
            ("lines", JsonLines),
            ("splunk", Splunk),
            ("datadog", Datadog),
            ("bulk", Elasticsearch),
            ("loki", Loki),
        ] {
            let collector = FakeCollector::start(format, Arc::clone(&world.clock)).await;
            collector.state().outage = Some(503);
            let mut webhook = collector.webhook();
            match bulk_url.filter(|_| format == Elasticsearch) {
                Some(url) => webhook["url"] = json!(url),
                None => collectors.push(collector),
            }
            webhooks.insert(name.to_owned(), webhook);
        }
        world.set_webhooks("acme", Value::Object(webhooks)).await;
        let tenant = Arc::clone(&world.plane.view().tenant(&slug("acme")).unwrap().tenant);
        let (now, mut connection) = (world.clock.now(), world.db.connection().await);
        let late = Timestamp::from_secs(now.secs() - 2 * 3600);
        for name in tenant.settings.webhooks.keys() {
            let add = sqlx::query(ADD_ROWS).bind(tenant.webhook_id(name)).bind(rows);
            let add = add.bind(now.to_string()).bind(late.to_string()).bind(POISON);
            add.execute(&mut connection).await.unwrap();
        }
        let outage = Self { world, collectors, rows };
        outage.work_off("SELECT count(*) FROM pending_audit", Duration::ZERO).await;
        outage
            .work_off("SELECT count(*) FROM webhook_states WHERE failing_since IS NULL", Duration::ZERO)
            .await;
        // Longer than Datadog takes a row's own time.
        outage.world.clock.advance(Duration::from_hours(20));
        outage
    }

    /// Runs the jobs until the statement counts nothing. The clock advances by `step` in each round.
    async fn work_off(&self, statement: &'static str, step: Duration) {
        loop {
            let left = self.world.count(statement).await;
            if left == 0 {
                return;
            }
            let has_changed = async || {
                self.world.clock.advance(step);
                self.world.count(statement).await != left
            };
            self.world.send_webhooks_until(statement, has_changed).await;
        }
    }

    /// Ends the outage, sends the backlog, and checks what the stand-ins have.
    pub(crate) async fn recover(&self) {
        for collector in &self.collectors {
            collector.state().outage = None;
        }
        self.work_off(BACKLOG, Duration::from_secs(10)).await;
        for collector in &self.collectors {
            let (format, state) = (collector.format, collector.state());
            assert!(self.is_complete(&state.targets), "{format:?} has {} rows", state.targets.len());
            assert!(format == Splunk || state.duplicates == 0, "{format:?} has rows twice");
        }
        let failed = "SELECT sum(size) FROM webhook_outbox WHERE state = 'failed' AND history <> '[]'";
        assert_eq!(self.world.count(failed).await, 5);
    }

    /// Whether these are the targets of all rows but the poison, in order.
    pub(crate) fn is_complete(&self, targets: &[String]) -> bool {
        (1..=self.rows).filter(|row| *row != 700).map(|row| row.to_string()).eq(targets.iter().cloned())
    }
}

#[tokio::test]
async fn after_an_outage_each_format_gets_its_rows_in_order_and_a_refused_row_is_kept() {
    let outage = Box::pin(CollectorOutage::begin(3_000, None)).await;
    Box::pin(outage.recover()).await;

    let (world, splunk) = (&outage.world, &outage.collectors[1]);
    let (path, root) = ("/v1/admin/tenants/acme/webhooks/splunk", world.root());
    let failing = world.get(&format!("{path}/messages?only=failing"), &root).await.json();
    assert_eq!(failing["items"][0]["attempts"][0]["error"], "it answered 400 with code 6", "{failing}");
    splunk.state().takes_poison = true;
    let resent = world.send(call("POST", &format!("{path}/resend"), Some(&root), "{}")).await;
    assert_eq!(resent.json()["queued"], 1);
    let has_arrived = async || splunk.state().targets.iter().any(|target| target == POISON);
    world.send_webhooks_until("the refused row", has_arrived).await;
    outage.world.end().await;
}

#[tokio::test]
async fn a_collector_that_refuses_everything_fails_ten_rows_and_holds_the_others() {
    const FAILED: &str = "SELECT count(*) FROM webhook_outbox WHERE state = 'failed'";
    const HELD: &str = "SELECT count(*) FROM webhook_outbox WHERE state = 'waiting' AND refusals > 0";
    const WAITING: &str = "SELECT count(*) FROM webhook_outbox WHERE state = 'waiting'";
    let world = World::new().await;
    let collector = FakeCollector::start(JsonLines, Arc::clone(&world.clock)).await;
    collector.state().outage = Some(422);
    world.set_webhooks("acme", json!({"siem": collector.webhook()})).await;
    let id = world.plane.view().tenant(&slug("acme")).unwrap().tenant.webhook_id("siem");
    let now = world.clock.now().to_string();
    let add = sqlx::query(ADD_ROWS).bind(id).bind(16_i32).bind(&now).bind(&now).bind(POISON);
    add.execute(&mut world.db.connection().await).await.unwrap();
    world.send_webhooks_until("a held row", async || world.count(HELD).await > 0).await;
    assert_eq!(world.count(FAILED).await, 10);

    collector.state().outage = None;
    let is_sent = async || {
        world.clock.advance(Duration::from_secs(5));
        world.count(WAITING).await == 0
    };
    world.send_webhooks_until("the held rows", is_sent).await;
    assert_eq!(world.count(FAILED).await, 10);

    world.sql("UPDATE webhook_states SET last_seq = 2000000").await;
    world.send(call("POST", "/v1/admin/tenants/acme/webhooks/siem/test", Some(&world.root()), "")).await;
    let dropped = async || world.count("SELECT dropped FROM webhook_states").await;
    world.send_webhooks_until("the audit row of the test", async || dropped().await > 0).await;
    assert_eq!(dropped().await, 10);
    world.end().await;
}
