//! Runs a program that talks to the test in lines: `visit URL` sends the person there and is answered with
//! the address of the last page; `done` ends the program.

use std::process::Stdio;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::{Child, Command};

use super::fixture::NOWHERE;
use crate::harness::user_agent::UserAgent;

const PATIENCE: Duration = Duration::from_secs(60);

/// Talks to the program until it ends. It must succeed.
pub(super) async fn converse(mut program: Command, person: &mut UserAgent) {
    let child =
        program.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    let mut child = child.spawn().unwrap();
    let mut stderr = child.stderr.take().unwrap();
    let complaint = tokio::spawn(async move {
        let mut text = String::new();
        stderr.read_to_string(&mut text).await.unwrap();
        text
    });
    let talk = tokio::time::timeout(PATIENCE, talk(&mut child, person)).await;
    if talk.is_err() {
        child.start_kill().unwrap();
    }
    let (status, complaint) = (child.wait().await.unwrap(), complaint.await.unwrap());
    let done = talk.as_deref().is_ok_and(|last| last == "done");
    assert!(done && status.success(), "{program:?}: {status}, {talk:?}\n{complaint}");
}

/// Returns the program's last line.
async fn talk(child: &mut Child, person: &mut UserAgent) -> String {
    let mut answers = child.stdin.take().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    let mut last = String::new();
    while let Some(line) = lines.next_line().await.unwrap() {
        if let Some(url) = line.strip_prefix("visit ") {
            let arrival = person.visit(url, NOWHERE).await;
            answers.write_all(format!("{}\n", arrival.url).as_bytes()).await.unwrap();
        }
        last = line;
    }
    last
}
