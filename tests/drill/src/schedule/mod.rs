//! Random drills. A seed always gives the same cluster, and the same sequence of faults and repairs.

mod faults;
mod injection;
mod play;
mod progress;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

pub use self::play::RandomDrill;

use self::faults::{FaultTarget, LinkTarget, ScheduledFault};
use crate::cluster::Wiring;
use crate::dice::Dice;
use crate::net::links::LinkQuality;
use crate::net::trigger::{PeerMessage, TriggeredFault};

/// Faults at the same time, and how long they last.
#[derive(Debug, Clone, PartialEq, Eq)]
struct ScheduleStep {
    /// How long everything is whole before.
    calm: Duration,
    /// What happens, one after the other.
    faults: Vec<ScheduledFault>,
    /// The shortest time until the repair. It also waits for the writes that must resume.
    lasts: Duration,
}

impl fmt::Display for ScheduleStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let faults: Vec<String> = self.faults.iter().map(ScheduledFault::to_string).collect();
        write!(
            f,
            "after {} ms: {}; for {} ms",
            self.calm.as_millis(),
            faults.join("; "),
            self.lasts.as_millis()
        )
    }
}

/// The cluster of a seed, and its endless sequence of steps.
#[derive(Debug)]
struct Schedule {
    dice: Dice,
    voters: usize,
    /// The links are direct, or go through proxies.
    wiring: Wiring,
    /// The quality of each direction between the faults. All of them count as good.
    links: BTreeMap<(usize, usize), LinkQuality>,
}

impl Schedule {
    /// `voters` replaces the number that the seed draws.
    fn new(seed: u64, voters: Option<usize>) -> Self {
        let mut dice = Dice::new(seed);
        let drawn = dice.pick(&[3, 4, 5]).unwrap_or(3);
        let voters = voters.unwrap_or(drawn);
        let wiring = if dice.chance(25) { Wiring::Direct } else { Wiring::Messages };
        let mut links = BTreeMap::new();
        for from in (0..voters).filter(|_| wiring != Wiring::Direct) {
            for to in (0..voters).filter(|to| *to != from) {
                let kilobits = dice.pick(&[10_000, 20_000, 20_000, 100_000]);
                links.insert((from, to), LinkQuality { delay_ms: dice.below(5), jitter_ms: 0, kilobits });
            }
        }
        Self { dice, voters, wiring, links }
    }

    fn next_step(&mut self) -> ScheduleStep {
        let calm = Duration::from_millis(self.dice.between(300, 3_000));
        let lasts = Duration::from_millis(self.dice.between(200, 6_000));
        let mut faults = self.draw_faults();
        // Five voters need two or three faults before their majority is narrow.
        for _ in 1..self.voters.div_ceil(2) {
            if self.dice.chance(45) {
                let more = self.draw_faults();
                if faults.iter().chain(&more).filter(|fault| fault.costs_a_disk()).count() < 2 {
                    faults.extend(more);
                }
            }
        }
        ScheduleStep { calm, faults, lasts }
    }

    /// One fault, or one that waits for a message together with the cause of that message.
    fn draw_faults(&mut self) -> Vec<ScheduledFault> {
        let first = self.draw_target();
        let second = loop {
            let second = self.draw_node();
            if second != first {
                break second;
            }
        };
        let fault = match self.dice.below(26) {
            0 | 1 => ScheduledFault::Kill(FaultTarget::Leader),
            2 => ScheduledFault::Kill(first),
            3 => ScheduledFault::KillAll,
            4 => ScheduledFault::Terminate(first),
            5 => ScheduledFault::Pause(first),
            6 => ScheduledFault::Isolate(first),
            7 => ScheduledFault::OneWay(first, second),
            8 | 9 => ScheduledFault::Part(first, second),
            10 | 11 => ScheduledFault::SlowDisk(first, self.dice.between(5, 800)),
            12 => ScheduledFault::FailingDisk(first),
            13 | 14 => ScheduledFault::LargeWrite(self.dice.pick(&[50, 200, 500, 950, 950]).unwrap_or(950)),
            15 => ScheduledFault::Handover,
            16 => ScheduledFault::Wipe(first),
            17 => ScheduledFault::Remove(first),
            18 | 19 if self.wiring == Wiring::Direct => {
                ScheduledFault::Lose(u8::try_from(self.dice.between(5, 30)).unwrap_or(5))
            }
            _ if self.wiring == Wiring::Direct => return self.draw_faults(),
            18..=22 => self.draw_slow_links(first, second),
            _ => return self.draw_trigger(first).into(),
        };
        vec![fault]
    }

    fn draw_slow_links(&mut self, first: FaultTarget, second: FaultTarget) -> ScheduledFault {
        let (first, second) = (Some(first), Some(second));
        let ends =
            [(None, first), (None, first), (first, None), (first, None), (first, second), (None, None)];
        let (from, to) = self.dice.pick(&ends).unwrap_or_default();
        let quality = if self.dice.chance(70) {
            let delay_ms = self.dice.between(30, 800);
            LinkQuality::delayed(delay_ms, self.dice.below(delay_ms.min(150)))
        } else {
            LinkQuality { kilobits: Some(self.dice.between(1, 8) * 1000), ..LinkQuality::default() }
        };
        ScheduledFault::SlowLinks(LinkTarget { from, to }, quality)
    }

    fn draw_trigger(&mut self, target: FaultTarget) -> [ScheduledFault; 2] {
        use ScheduledFault::{AtMessage, Handover, Kill, Remove, Wipe};
        let scenes = [
            (PeerMessage::JointMembership, Remove(target)),
            (PeerMessage::FinalMembership, Remove(target)),
            (PeerMessage::FinalMembership, Remove(target)),
            (PeerMessage::JointMembership, Wipe(target)),
            (PeerMessage::FinalMembership, Wipe(target)),
            (PeerMessage::Conflict, Wipe(target)),
            (PeerMessage::Vote, Kill(FaultTarget::Leader)),
            (PeerMessage::Vote, Handover),
            (PeerMessage::Handover, Handover),
        ];
        let (message, cause) = self.dice.pick(&scenes).unwrap_or((PeerMessage::Vote, Handover));
        let hold = TriggeredFault::Hold(self.dice.between(50, 400));
        [AtMessage(message, if self.dice.chance(35) { hold } else { TriggeredFault::CutSender }), cause]
    }

    fn draw_target(&mut self) -> FaultTarget {
        if self.dice.chance(40) { FaultTarget::Leader } else { self.draw_node() }
    }

    fn draw_node(&mut self) -> FaultTarget {
        let nodes: Vec<usize> = (0..self.voters).collect();
        FaultTarget::Node(self.dice.pick(&nodes).unwrap_or(0))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeSet, HashSet};
    use std::mem::discriminant;

    use super::*;

    fn steps(seed: u64, count: usize) -> Vec<ScheduleStep> {
        let mut schedule = Schedule::new(seed, None);
        (0..count).map(|_| schedule.next_step()).collect()
    }

    #[test]
    fn a_seed_gives_the_same_schedule_and_another_seed_another() {
        assert_eq!(steps(7, 100), steps(7, 100));
        assert_ne!(steps(7, 100), steps(8, 100));
    }

    /// `tests/scripts/smoke/random-faults` has chosen its seeds for these faults.
    #[test]
    fn the_first_steps_of_the_seeds_of_ci_are_pinned() {
        let first = |seed| {
            let faults: Vec<String> =
                steps(seed, 1)[0].faults.iter().map(ScheduledFault::to_string).collect();
            format!("{} voters: {}", Schedule::new(seed, None).voters, faults.join("; "))
        };
        assert_eq!(first(7672), "3 voters: slow the links from all to the leader to 400 ± 106 ms");
        assert_eq!(first(1076), "5 voters: write 950 kB");
        assert_eq!(first(3210), "4 voters: cut off the sender of the first final membership; remove node4");
    }

    #[test]
    fn seeds_draw_every_kind_of_fault_and_every_size_of_cluster() {
        let faults = (0..20).flat_map(|seed| steps(seed, 50)).flat_map(|step| step.faults);
        assert_eq!(faults.map(|fault| discriminant(&fault)).collect::<HashSet<_>>().len(), 16);
        let sizes: BTreeSet<usize> = (0..20).map(|seed| Schedule::new(seed, None).voters).collect();
        assert_eq!(sizes, [3, 4, 5].into());
        assert_eq!(Schedule::new(1, Some(5)).voters, 5);
    }

    #[test]
    fn no_step_costs_two_disks_or_cuts_a_node_from_itself_by_name() {
        for step in (0..200).flat_map(|seed| steps(seed, 50)) {
            assert!(step.faults.iter().filter(|fault| fault.costs_a_disk()).count() < 2, "{step}");
            for fault in &step.faults {
                if let ScheduledFault::OneWay(one, other) | ScheduledFault::Part(one, other) = fault {
                    assert_ne!(one, other);
                }
            }
        }
    }

    #[test]
    fn the_links_between_the_faults_are_good() {
        for seed in 0..50 {
            assert!(Schedule::new(seed, None).links.values().all(progress::is_good), "seed {seed}");
        }
    }
}
