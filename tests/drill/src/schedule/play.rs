//! Plays the steps of a seed against a cluster under load.

use std::time::Duration;

use clap::builder::RangedU64ValueParser;
use tokio::time::{Instant, sleep, sleep_until};

use super::injection::ActiveFaults;
use super::progress::await_write;
use super::{Schedule, ScheduleStep};
use crate::cluster::Wiring;
use crate::drills;
use crate::net::NodePlacement;
use crate::report::DrillFigures;
use crate::run::{DrillContext, DrillRun};

/// Time for a fault to take effect.
const FAULT_ONSET: Duration = Duration::from_millis(200);

/// The options of a random drill.
#[derive(Debug, Clone, Copy, clap::Args)]
pub struct RandomDrill {
    /// What the cluster and the faults follow from
    #[arg(long)]
    pub seed: u64,
    /// How long to run
    #[arg(long, default_value_t = 5)]
    minutes: u64,
    /// Run this many steps instead, however long they take
    #[arg(long, conflicts_with = "minutes")]
    steps: Option<usize>,
    /// Number of voters, from 3 to 5; the seed draws it unless given
    #[arg(long, value_parser = RangedU64ValueParser::<usize>::new().range(3..=5))]
    voters: Option<usize>,
    /// Seconds in which writes must resume while a majority is healthy and well connected
    #[arg(long, default_value_t = 6)]
    resume_within: u64,
}

/// What the steps so far have shown.
#[derive(Default)]
struct StepFigures {
    steps: usize,
    /// Steps that left a good majority.
    with_majority: usize,
    /// Steps in which the message of a fault came.
    triggered: usize,
    /// The longest wait for a write with a good majority, and its step.
    longest_wait: (Duration, usize),
}

impl RandomDrill {
    /// Runs the drill, and prints each step as it begins. After a violation it prints how to repeat the run.
    pub async fn run(&self, context: &DrillContext) -> DrillFigures {
        let mut schedule = Schedule::new(self.seed, self.voters);
        let name = format!("random-{}", self.seed);
        let mut setup = drills::setup(context, &name);
        // On the loopback only proxies can cut a link, and only these let a member be added.
        setup.wiring =
            if context.place == NodePlacement::Loopback { Wiring::Messages } else { schedule.wiring };
        setup.plan.seed = self.seed;
        setup.settings.set_node_count(schedule.voters);
        let title = format!("seed {}, {} voters", self.seed, schedule.voters);
        eprintln!("==> random faults: {title}");
        for ((from, to), quality) in &schedule.links {
            eprintln!("    link from node{} to node{}: {quality}", from + 1, to + 1);
        }
        let mut run = match DrillRun::begin(setup, &name, &title).await {
            Ok(run) => run,
            Err(why) => {
                let violations = vec![format!("the schedule could not begin: {why}")];
                return DrillFigures { drill: name, title, violations, ..DrillFigures::default() };
            }
        };
        let mut seen = StepFigures::default();
        let drilled = Box::pin(self.play(&mut run, &mut schedule, &mut seen)).await;
        let StepFigures { steps, with_majority, triggered, longest_wait: (wait, step) } = seen;
        run.note(format!(
            "{steps} steps, {triggered} with a fault at a message, {with_majority} with a good majority, which took a \
             write within {} ms (step {step})",
            wait.as_millis()
        ));
        let figures = Box::pin(run.finish(drilled)).await;
        if !figures.holds() {
            let (seed, voters) = (self.seed, schedule.voters);
            eprintln!("    to repeat: scripts/drill random --seed {seed} --voters {voters} --steps {steps}");
        }
        figures
    }

    async fn play(
        &self,
        run: &mut DrillRun,
        schedule: &mut Schedule,
        seen: &mut StepFigures,
    ) -> Result<(), String> {
        let end = Instant::now() + Duration::from_secs(self.minutes * 60);
        run.cluster.net.links().change(|state| state.directions.clone_from(&schedule.links));
        while self.steps.map_or_else(|| Instant::now() < end, |steps| seen.steps < steps) {
            let step = schedule.next_step();
            seen.steps += 1;
            eprintln!("    step {}: {step}", seen.steps);
            let played = Box::pin(self.play_step(run, schedule, &step, seen)).await;
            played.map_err(|why| format!("step {} ({step}): {why}", seen.steps))?;
        }
        ActiveFaults::default().check_exits(&run.cluster)
    }

    async fn play_step(
        &self,
        run: &mut DrillRun,
        schedule: &Schedule,
        step: &ScheduleStep,
        seen: &mut StepFigures,
    ) -> Result<(), String> {
        sleep(step.calm).await;
        let mut faults = ActiveFaults::default();
        faults.check_exits(&run.cluster)?;
        let resumed = self.hold_faults(run, step, &mut faults, seen).await;
        // Also after a failure, because the final checks need all nodes.
        faults.release_nodes(&mut run.cluster).await?;
        run.cluster.heal().await?;
        run.cluster.net.links().change(|state| state.directions.clone_from(&schedule.links));
        let restored = faults.restore_members(&mut run.cluster).await;
        resumed.and(restored)?;
        run.load.flows(20).await
    }

    /// Begins the faults, and demands a write after their beginning and before their end.
    async fn hold_faults(
        &self,
        run: &mut DrillRun,
        step: &ScheduleStep,
        faults: &mut ActiveFaults,
        seen: &mut StepFigures,
    ) -> Result<(), String> {
        for fault in &step.faults {
            faults.begin(&mut run.cluster, *fault, seen.steps).await?;
        }
        let (end, limit) = (Instant::now() + step.lasts, Duration::from_secs(self.resume_within));
        // A write that overtakes the fault, or a large write, shows nothing.
        sleep(FAULT_ONSET).await;
        let first = await_write(&run.cluster, faults, limit.saturating_sub(FAULT_ONSET)).await?;
        sleep_until(end).await;
        let last = await_write(&run.cluster, faults, limit).await?;
        seen.triggered += usize::from(run.cluster.net.links().now().triggered_at.is_some());
        if let Some(wait) = last.max(first.map(|wait| wait + FAULT_ONSET)) {
            seen.with_majority += 1;
            seen.longest_wait = seen.longest_wait.max((wait, seen.steps));
            eprintln!("        a write within {} ms", wait.as_millis());
        }
        Ok(())
    }
}
