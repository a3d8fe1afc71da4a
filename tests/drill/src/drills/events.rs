//! Nodes are killed while users are disabled and enabled. A cursor and a webhook must miss and invent no event.
//!
//! Each change is repeated until it is acknowledged. A repetition changes nothing, so each change has exactly one event. Its
//! correlation id is the number of the change.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::routing::post;
use futures::future::try_join_all;
use hellojohn_harness::client::NodeAnswer;
use hellojohn_harness::until;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::crashes::BREATH;
use super::setup;
use super::upgrade::migrate;
use crate::cluster::node_clients::NodeClients;
use crate::net::{NODES, NodePlacement};
use crate::report::DrillFigures;
use crate::run::{DrillContext, DrillRun};

/// Name of the drill.
pub const NAME: &str = "events";
const TITLE: &str = "kill -9 while users are disabled and enabled";
const TENANT: &str = "/v1/admin/tenants/followed";
const USERS: usize = 4;
const ROUNDS: usize = 8;
/// The action and the event type of even and of odd changes.
const CHANGES: [(&str, &str); 2] = [("disable", "user.disabled"), ("enable", "user.enabled")];
const PAUSE: Duration = Duration::from_millis(100);
/// Longer than a node works on a request, so that none takes effect after its repetition.
const REQUEST_PATIENCE: Duration = Duration::from_secs(60);
/// Longer than the claim of a killed node on a delivery.
const DELIVERY_PATIENCE: Duration = Duration::from_secs(180);

/// Runs the drill with an empty database.
pub async fn run(context: &DrillContext, dsn: &str) -> DrillFigures {
    let mut setup = setup(context, NAME);
    // The nodes must reach the webhook, and no link is cut.
    setup.place = NodePlacement::Loopback;
    setup.settings.set("STORAGE_DSN", dsn);
    setup.settings.set("SERVER_OUTBOUND_NETWORKS", "127.0.0.1/32");
    let begun = match migrate(&context.binary, dsn).await {
        Ok(()) => DrillRun::begin(setup, NAME, TITLE).await,
        Err(why) => Err(why),
    };
    match begun {
        Ok(mut run) => {
            let drilled = Box::pin(follow_events(&mut run)).await;
            Box::pin(run.finish(drilled)).await
        }
        Err(why) => DrillFigures {
            drill: NAME.to_owned(),
            title: TITLE.to_owned(),
            violations: vec![format!("the drill could not begin: {why}")],
            ..DrillFigures::default()
        },
    }
}

async fn follow_events(run: &mut DrillRun) -> Result<(), String> {
    let clients = Arc::clone(&run.cluster.clients);
    let (url, mut bodies, _webhook) = start_webhook().await?;
    let users = create_tenant(&clients, &url).await?;
    let stop = CancellationToken::new();
    let changing = async {
        let counts = try_join_all(users.iter().map(|user| change_user(&clients, user, &stop))).await?;
        // Its event comes after all others, and tells the reader that it is done.
        create_user(&clients, "last").await?;
        Ok::<_, String>(counts)
    };
    let ((), counts, read) =
        tokio::try_join!(kill_nodes(run, &stop), changing, read_events(&clients, &stop))?;

    for (user, count) in users.iter().zip(&counts) {
        let expected = (0..*count).map(|number| json!([CHANGES[number % 2].1, number.to_string()]));
        let of_user = read.iter().filter(|event| event["user_id"] == *user);
        let found = of_user.map(|event| json!([event["type"], event["correlation_id"]]));
        run.expect(
            found.eq(expected),
            &format!("the {count} changes of {user} at the cursor, once each and in order"),
        );
    }
    let changes: usize = counts.iter().sum();
    run.expect(read.len() == changes, &format!("{changes} events at the cursor, not {}", read.len()));

    let read: BTreeSet<String> = read.iter().map(identity).collect();
    let (mut delivered, mut deliveries) = (BTreeSet::new(), 0_usize);
    let _counted_below = until("deliveries", DELIVERY_PATIENCE, async || {
        while let Ok(body) = bodies.try_recv() {
            delivered.insert(identity(&serde_json::from_str::<Value>(&body).unwrap_or_default()));
            deliveries += 1;
        }
        delivered.is_superset(&read).then_some(())
    })
    .await;
    let (missed, invented) = (read.difference(&delivered).count(), delivered.difference(&read).count());
    run.expect(
        missed + invented == 0,
        &format!("the same events at the webhook: {missed} missed, {invented} invented"),
    );
    run.note(format!("{changes} changes, {} events at the cursor, {deliveries} deliveries", read.len()));
    Ok(())
}

/// What a repeated delivery must keep.
fn identity(event: &Value) -> String {
    json!([event["id"], event["type"], event["user_id"], event["correlation_id"]]).to_string()
}

/// Kills each node in turn, and then all at once.
async fn kill_nodes(run: &mut DrillRun, stop: &CancellationToken) -> Result<(), String> {
    for turn in (0..=NODES).cycle().take(ROUNDS) {
        sleep(BREATH).await;
        for node in (0..NODES).filter(|node| turn == *node || turn == NODES) {
            run.cluster.kill9(node)?;
        }
        sleep(BREATH).await;
        run.cluster.start_all()?;
        run.cluster.healthy().await?;
    }
    stop.cancel();
    Ok(())
}

/// Returns the number of changes.
async fn change_user(clients: &NodeClients, user: &str, stop: &CancellationToken) -> Result<usize, String> {
    let mut number = 0_usize;
    while !stop.is_cancelled() {
        let path = format!("/v1/admin/users/{user}/{}?tenant_id=followed", CHANGES[number % 2].0);
        send_until_acknowledged(clients, number, Method::POST, &path, None).await?;
        number += 1;
        sleep(PAUSE).await;
    }
    Ok(number)
}

/// The events of changes. Each page comes from another node.
async fn read_events(clients: &NodeClients, stop: &CancellationToken) -> Result<Vec<Value>, String> {
    let (mut events, mut after, mut number) = (Vec::new(), String::new(), 0);
    let mut last_change = Instant::now();
    while last_change.elapsed() < REQUEST_PATIENCE {
        let path = format!("/v1/admin/events?tenant_id=followed&wait=1{after}");
        let page = send_until_acknowledged(clients, number, Method::GET, &path, None).await?.json();
        for event in page["items"].as_array().into_iter().flatten() {
            if event["data"]["email"] == "last@example.test" {
                return Ok(events);
            }
            if CHANGES.iter().any(|(_, name)| event["type"] == *name) {
                events.push(event.clone());
            }
        }
        after = format!("&after={}", page["next_cursor"].as_str().unwrap_or_default());
        number += 1;
        if !stop.is_cancelled() {
            last_change = Instant::now();
        }
    }
    Err("the cursor did not reach the last event".to_owned())
}

/// Returns the ids of its users.
async fn create_tenant(clients: &NodeClients, url: &str) -> Result<Vec<String>, String> {
    let secret = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";
    let webhook = json!({"url": url, "secret": secret, "events": CHANGES.map(|(_, name)| name)});
    let tenant = json!({"settings": {"events": {}, "webhooks": {"drill": webhook}}});
    send_until_acknowledged(clients, 0, Method::PUT, TENANT, Some(&tenant)).await?;
    let mut users = Vec::new();
    for number in 0..USERS {
        users.push(create_user(clients, &format!("user{number}")).await?);
    }
    Ok(users)
}

async fn create_user(clients: &NodeClients, name: &str) -> Result<String, String> {
    let user = json!({"tenant_id": "followed", "email": format!("{name}@example.test")});
    let created =
        send_until_acknowledged(clients, 0, Method::POST, "/v1/admin/users", Some(&user)).await?.json();
    created["user"]["id"].as_str().map(str::to_owned).ok_or_else(|| format!("no user in {created}"))
}

/// Tries one node after the other. `number` chooses the first, and is the correlation id.
async fn send_until_acknowledged(
    clients: &NodeClients,
    number: usize,
    method: Method,
    path: &str,
    body: Option<&Value>,
) -> Result<NodeAnswer, String> {
    let (began, mut node) = (Instant::now(), number);
    let headers = [("x-correlation-id", number.to_string())];
    loop {
        match clients.send_within(REQUEST_PATIENCE, node % NODES, method.clone(), path, &headers, body).await
        {
            Ok(answer) if matches!(answer.status, 200 | 201) => return Ok(answer),
            refused if began.elapsed() > REQUEST_PATIENCE => {
                return Err(format!("{method} {path}: {refused:?}"));
            }
            _ => node += 1,
        }
        sleep(PAUSE).await;
    }
}

/// The webhook's URL, the bodies that it receives, and its task.
async fn start_webhook() -> Result<(String, UnboundedReceiver<String>, AbortOnDropHandle<()>), String> {
    let listener = TcpListener::bind("127.0.0.1:0").await.map_err(|error| error.to_string())?;
    let url = format!("http://{}/", listener.local_addr().map_err(|error| error.to_string())?);
    let (sender, bodies) = unbounded_channel();
    let take = move |body: String| {
        let _drill_is_over = sender.send(body);
        // A late answer lets kills fall between a delivery and its record.
        sleep(Duration::from_millis(10))
    };
    let routes: Router = Router::new().route("/", post(take));
    let task = tokio::spawn(async move {
        let _shows_as_missed_events = axum::serve(listener, routes).await;
    });
    Ok((url, bodies, AbortOnDropHandle::new(task)))
}
