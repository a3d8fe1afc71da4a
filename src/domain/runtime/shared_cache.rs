//! A cache for all tenants of a node. When it is full, the tenant with the most entries loses its least recently used one.

use std::collections::HashMap;
use std::hash::Hash;

use hellojohn_control::{Slug, TenantShares};

/// At most `CAPACITY` values. An entry counts for the tenant that inserted it, and serves every tenant with the same key.
#[derive(Debug)]
pub struct SharedCache<K, V, const CAPACITY: usize> {
    entries: HashMap<K, SharedCacheEntry<V>>,
    shares: TenantShares,
    /// Counts reads and writes, which gives them an order.
    uses: u64,
}

#[derive(Debug)]
struct SharedCacheEntry<V> {
    share: String,
    last_use: u64,
    value: V,
}

impl<K, V, const CAPACITY: usize> Default for SharedCache<K, V, CAPACITY> {
    fn default() -> Self {
        Self { entries: HashMap::new(), shares: TenantShares::default(), uses: 0 }
    }
}

impl<K: Clone + Eq + Hash, V, const CAPACITY: usize> SharedCache<K, V, CAPACITY> {
    pub fn get(&mut self, key: &K) -> Option<&V> {
        let entry = self.entries.get_mut(key)?;
        self.uses += 1;
        entry.last_use = self.uses;
        Some(&entry.value)
    }

    /// `tenant` is `None` for an entry of the installation.
    pub fn insert(&mut self, tenant: Option<&Slug>, key: K, value: V) {
        self.remove(&key);
        let share = TenantShares::name_of(tenant).to_owned();
        self.shares.add(&share, 1);
        self.uses += 1;
        self.entries.insert(key, SharedCacheEntry { share, last_use: self.uses, value });
        if self.entries.len() > CAPACITY
            && let Some(evicted) = self.next_to_evict()
        {
            self.remove(&evicted);
        }
    }

    fn next_to_evict(&self) -> Option<K> {
        let largest = self.shares.largest();
        let of_largest =
            self.entries.iter().filter(|(_, entry)| self.shares.used_by(&entry.share) == largest);
        of_largest.min_by_key(|(_, entry)| entry.last_use).map(|(key, _)| key.clone())
    }

    /// Forgets the entry, if there is one.
    pub fn remove(&mut self, key: &K) {
        if let Some(entry) = self.entries.remove(key) {
            self.shares.remove(&entry.share, 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_tenant_fills_the_cache_and_loses_only_its_own_unused_entries() {
        let [storm, calm] = ["storm", "calm"].map(|name| Slug::parse(name).unwrap());
        let mut cache = SharedCache::<u8, (), 4>::default();
        cache.insert(Some(&calm), 0, ());
        for key in 1..10 {
            cache.insert(Some(&storm), key, ());
            assert!(cache.get(&1).is_some());
        }
        let kept: Vec<u8> = (0..10).filter(|key| cache.get(key).is_some()).collect();
        assert_eq!(kept, [0, 1, 8, 9]);
    }
}
