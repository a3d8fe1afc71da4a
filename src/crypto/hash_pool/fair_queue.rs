//! A queue in which tenants take turns, so that a storm of logins at one does not hold up the others.

use std::collections::VecDeque;

use hellojohn_control::TenantShares;

struct QueuedJob<T> {
    round: u64,
    tenant: String,
    job: T,
}

/// Each round has at most one job of a tenant.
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
    pub(super) fn push(&mut self, tenant: &str, job: T) {
        let last = self.jobs.iter().rfind(|queued| queued.tenant == tenant);
        let round = last.map_or(self.round, |queued| queued.round) + 1;
        // First in its round, because a storm has a job in every round already. A round that has begun takes no more jobs.
        let place = self.jobs.partition_point(|queued| queued.round < round);
        self.jobs.insert(place, QueuedJob { round, tenant: tenant.to_owned(), job });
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
    use super::*;

    #[test]
    fn a_storm_leaves_other_tenants_room_and_the_next_turn() {
        let mut queue = FairQueue::default();
        for job in 0..16 {
            queue.push("storm", job);
        }
        assert!(queue.is_full_for("storm", 16));
        for job in [100, 101] {
            assert!(!queue.is_full_for("calm", 16));
            queue.push("calm", job);
        }
        assert!(queue.is_full_for("calm", 16));
        assert!(queue.is_full_for("third", 9), "twice the room is the limit for all");
        let order: Vec<_> = std::iter::from_fn(|| queue.pop()).take(5).collect();
        assert_eq!(order, [100, 0, 101, 1, 2]);
    }

    #[test]
    fn tenants_that_keep_arriving_do_not_starve_a_waiting_one() {
        let mut queue = FairQueue::default();
        queue.push("waiting", 0);
        let order = [1, 2].map(|job| {
            queue.push(&job.to_string(), job);
            queue.pop()
        });
        assert_eq!(order, [Some(1), Some(0)]);
    }
}
