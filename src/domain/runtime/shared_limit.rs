//! A limit on what the tenants of a node hold at the same time. No tenant can take every place.

use std::sync::{Arc, Mutex, PoisonError};

use hellojohn_control::{Slug, TenantShares};

/// Places that are given by the rule of [`TenantShares::has_room`].
#[derive(Debug)]
pub struct SharedLimit {
    shares: Arc<Mutex<TenantShares>>,
    open: usize,
    reserve: usize,
}

/// A place that is free again when this is dropped.
#[derive(Debug)]
pub struct SharedPermit {
    shares: Arc<Mutex<TenantShares>>,
    holder: String,
}

impl SharedLimit {
    /// A limit of `open + reserve` places.
    pub fn new(open: usize, reserve: usize) -> Self {
        Self { shares: Arc::default(), open, reserve }
    }

    /// `None` if there is no place for this tenant.
    pub fn try_acquire(&self, tenant: &Slug) -> Option<SharedPermit> {
        self.try_acquire_for(tenant.to_string(), usize::MAX)
    }

    /// For a limit that something else shares, such as clients. No holder gets more than `most` places.
    pub fn try_acquire_for(&self, holder: String, most: usize) -> Option<SharedPermit> {
        let mut shares = self.shares.lock().unwrap_or_else(PoisonError::into_inner);
        if shares.used_by(&holder) >= most || !shares.has_room(&holder, self.open, self.reserve) {
            return None;
        }
        shares.add(&holder, 1);
        Some(SharedPermit { shares: Arc::clone(&self.shares), holder })
    }
}

impl Drop for SharedPermit {
    fn drop(&mut self) {
        self.shares.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.holder, 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fill(limit: &SharedLimit, tenant: &str) -> Vec<SharedPermit> {
        let tenant = Slug::parse(tenant).unwrap();
        std::iter::from_fn(|| limit.try_acquire(&tenant)).collect()
    }

    #[test]
    fn one_tenant_fills_the_open_places_and_others_get_the_reserve() {
        let limit = SharedLimit::new(8, 2);
        let held = ["storm", "calm", "third", "fourth"].map(|tenant| fill(&limit, tenant));
        assert_eq!(held.each_ref().map(Vec::len), [8, 1, 1, 0]);
        drop(held);
        assert_eq!(fill(&limit, "fourth").len(), 8);
    }
}
