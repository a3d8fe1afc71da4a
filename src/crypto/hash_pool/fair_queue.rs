//! A queue in which tenants take turns, so that a storm of logins at one does not hold up the others.

use std::collections::VecDeque;
use std::mem::swap;
use std::time::Instant;

use hellojohn_control::TenantShares;

struct QueuedJob<T> {
    round: u64,
    tenant: String,
    since: Instant,
    job: T,
}

/// Each round has at most one job of a tenant. Its jobs take its rounds oldest first.
pub(super) struct FairQueue<T> {
    /// Sorted by round.
    jobs: VecDeque<QueuedJob<T>>,
    shares: TenantShares,
    /// The round of the job that left last.
    round: u64,
}

impl<T> Default for FairQueue<T> {
    fn default() -> Self {
        Self { jobs: VecDeque::new(), shares: TenantShares::default(), round: 0 }
    }
}

impl<T> FairQueue<T> {
    /// `since` is when the caller began to wait.
    pub(super) fn push(&mut self, tenant: &str, mut since: Instant, mut job: T) {
        // Younger jobs of the tenant each move back one round. Those of other tenants stay where they are.
        let own = self.jobs.iter_mut().filter(|queued| queued.tenant == tenant);
        for younger in own.skip_while(move |queued| queued.since <= since) {
            swap(&mut younger.since, &mut since);
            swap(&mut younger.job, &mut job);
        }
        let last = self.jobs.iter().rfind(|queued| queued.tenant == tenant);
        let round = last.map_or(self.round, |queued| queued.round) + 1;
        // First in its round, because a storm has a job in every round already. A round that has begun takes no more jobs.
        let place = self.jobs.partition_point(|queued| queued.round < round);
        self.jobs.insert(place, QueuedJob { round, tenant: tenant.to_owned(), since, job });
        self.shares.add(tenant, 1);
    }

    pub(super) fn pop(&mut self) -> Option<T> {
        let next = self.jobs.pop_front()?;
        self.round = next.round;
        self.shares.remove(&next.tenant, 1);
        Some(next.job)
    }

    pub(super) fn retain(&mut self, keep: impl Fn(&T) -> bool) {
        self.jobs.retain(|queued| {
            let is_kept = keep(&queued.job);
            if !is_kept {
                self.shares.remove(&queued.tenant, 1);
            }
            is_kept
        });
    }

    pub(super) fn len(&self) -> usize {
        self.jobs.len()
    }

    /// Beyond `room` there is as much again for tenants with less than an eighth of it.
    pub(super) fn is_full_for(&self, tenant: &str, room: usize) -> bool {
        !self.shares.has_room(tenant, room, room)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_storm_leaves_other_tenants_room_and_the_next_turn() {
        let mut queue = FairQueue::default();
        for job in 0..16 {
            queue.push("storm", Instant::now(), job);
        }
        assert!(queue.is_full_for("storm", 16));
        for job in [100, 101] {
            assert!(!queue.is_full_for("calm", 16));
            queue.push("calm", Instant::now(), job);
        }
        assert!(queue.is_full_for("calm", 16));
        assert!(queue.is_full_for("third", 9), "twice the room is the limit for all");
        let order: Vec<_> = std::iter::from_fn(|| queue.pop()).take(5).collect();
        assert_eq!(order, [100, 0, 101, 1, 2]);
    }

    #[test]
    fn tenants_that_keep_arriving_do_not_starve_a_waiting_one() {
        let mut queue = FairQueue::default();
        queue.push("waiting", Instant::now(), 0);
        let order = [1, 2].map(|job| {
            queue.push(&job.to_string(), Instant::now(), job);
            queue.pop()
        });
        assert_eq!(order, [Some(1), Some(0)]);
    }

    #[test]
    fn an_older_job_passes_only_the_younger_ones_of_its_tenant() {
        let (mut queue, start) = (FairQueue::default(), Instant::now());
        let jobs =
            [("acme", 5, 'b'), ("acme", 9, 'd'), ("acme", 9, 'e'), ("other", 20, 'X'), ("other", 21, 'Y')];
        for (tenant, second, job) in jobs.into_iter().chain([("acme", 1, 'a'), ("acme", 5, 'c')]) {
            queue.push(tenant, start + Duration::from_secs(second), job);
        }
        assert_eq!(std::iter::from_fn(|| queue.pop()).collect::<String>(), "XaYbcde");
    }
}
