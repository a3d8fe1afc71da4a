//! Runs `hellojohn doctor` as an operator would on a node's machine, and judges its first finding.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use hellojohn_harness::cluster::PATIENCE;
use serde::{Deserialize, Serialize};
use tokio::process::Command;
use tokio::time::{Instant, sleep, timeout};

use crate::cluster::DrillCluster;
use crate::cluster::settings::name;

/// How long findings may outlast the repair.
const RECOVERY_LIMIT: Duration = Duration::from_secs(90);

#[derive(Debug, Deserialize)]
struct DoctorReport {
    findings: Vec<DoctorFinding>,
}

#[derive(Debug, Deserialize)]
struct DoctorFinding {
    code: String,
    subject: String,
    detail: String,
}

/// One judged run of the command.
#[derive(Debug, Clone, Serialize)]
pub(super) struct DoctorVisit {
    when: &'static str,
    /// The code that must come first. `None` if there must be no finding.
    expected: Option<&'static str>,
    codes: Vec<String>,
    seconds: f64,
    #[serde(skip)]
    pub(super) violation: Option<String>,
}

impl DoctorVisit {
    fn judge(
        when: &'static str,
        expected: Option<&'static str>,
        outcome: Result<Vec<DoctorFinding>, String>,
        took: Duration,
    ) -> Self {
        let wrong = match &outcome {
            Err(error) => Some(error.clone()),
            Ok(findings) if findings.first().map(|first| first.code.as_str()) == expected => None,
            Ok(findings) => Some(format!("it reports {:?}", describe(findings))),
        };
        let aim = expected.map_or_else(|| "report nothing".to_owned(), |code| format!("put {code} first"));
        Self {
            when,
            expected,
            codes: outcome.into_iter().flatten().map(|finding| finding.code).collect(),
            seconds: took.as_secs_f64(),
            violation: wrong.map(|wrong| format!("doctor must {aim} {when}, but {wrong}")),
        }
    }
}

impl fmt::Display for DoctorVisit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let codes = if self.codes.is_empty() { "no finding".to_owned() } else { self.codes.join(", ") };
        write!(f, "doctor {}, in {:.1} s: {codes}", self.when, self.seconds)
    }
}

fn describe(findings: &[DoctorFinding]) -> Vec<String> {
    findings
        .iter()
        .map(|DoctorFinding { code, subject, detail }| format!("{code} at {subject}: {detail}"))
        .collect()
}

/// The command with the settings of one node.
#[derive(Debug)]
pub(super) struct NodeDoctor {
    program: PathBuf,
    directory: PathBuf,
    env: BTreeMap<String, String>,
}

impl NodeDoctor {
    pub(super) fn at(cluster: &mut DrillCluster, node: usize) -> Self {
        let nodes = &cluster.settings_mut().nodes;
        Self { program: nodes.binary.clone(), directory: nodes.dir.clone(), env: nodes.env(name(node)) }
    }

    /// There is one attempt, because an operator believes the first response.
    pub(super) async fn expect_first(&self, when: &'static str, code: &'static str) -> DoctorVisit {
        let began = Instant::now();
        DoctorVisit::judge(when, Some(code), self.examine().await, began.elapsed())
    }

    /// Repeats the command until it reports nothing. The visit's time includes all attempts.
    pub(super) async fn wait_for_health(&self, when: &'static str) -> DoctorVisit {
        let began = Instant::now();
        loop {
            let outcome = self.examine().await;
            if !outcome.as_ref().is_ok_and(|findings| !findings.is_empty())
                || began.elapsed() > RECOVERY_LIMIT
            {
                return DoctorVisit::judge(when, None, outcome, began.elapsed());
            }
            sleep(Duration::from_secs(1)).await;
        }
    }

    async fn examine(&self) -> Result<Vec<DoctorFinding>, String> {
        let mut command = Command::new(&self.program);
        command.args(["--env", "doctor", "--output", "json"]).current_dir(&self.directory);
        command.env_clear().envs(&self.env).stdin(Stdio::null()).kill_on_drop(true);
        let output = timeout(PATIENCE, command.output()).await;
        let output = output.map_err(|_| format!("it has not ended after {PATIENCE:?}"))?;
        let output = output.map_err(|error| format!("it cannot be started: {error}"))?;
        let DoctorReport { findings } = serde_json::from_slice(&output.stdout).map_err(|error| {
            format!("it prints no report ({error}): {}", String::from_utf8_lossy(&output.stderr).trim())
        })?;
        match (output.status.code(), findings.is_empty()) {
            (Some(0), true) | (Some(1 | 5), false) => Ok(findings),
            _ => Err(format!("it ends with {} after {:?}", output.status, describe(&findings))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_finding_can_name_the_cause() {
        for (expected, codes, holds) in [
            (Some("db_slow"), &["db_slow", "overloaded"][..], true),
            (Some("db_slow"), &["overloaded", "db_slow"], false),
            (Some("db_slow"), &[], false),
            (None, &[], true),
            (None, &["overloaded"], false),
        ] {
            let finding = |code: &&str| DoctorFinding {
                code: (*code).to_owned(),
                subject: String::new(),
                detail: String::new(),
            };
            let visit =
                DoctorVisit::judge("now", expected, Ok(codes.iter().map(finding).collect()), Duration::ZERO);
            assert_eq!(visit.violation.is_none(), holds, "{expected:?} in {codes:?}");
        }
        assert!(
            DoctorVisit::judge("now", None, Err("it hangs".to_owned()), Duration::ZERO).violation.is_some()
        );
    }
}
