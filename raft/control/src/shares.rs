//! How much each tenant uses of something that all tenants share, and which tenant gives way when it is full.

use imbl::OrdMap;

use crate::Slug;

/// The least number of tenants that a reserve serves, if it has as many places.
const RESERVE_PARTS: usize = 8;

/// The places or bytes in use, by tenant.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TenantShares {
    /// Only tenants that use something.
    used: OrdMap<String, usize>,
    total: usize,
}

impl TenantShares {
    /// The name of a tenant's share. What belongs to no tenant has one share, whose name is no slug.
    pub fn name_of(tenant: Option<&Slug>) -> &str {
        tenant.map_or("", Slug::as_str)
    }

    pub fn add(&mut self, tenant: &str, amount: usize) {
        self.set(tenant, self.used_by(tenant) + amount);
    }

    pub fn remove(&mut self, tenant: &str, amount: usize) {
        self.set(tenant, self.used_by(tenant).saturating_sub(amount));
    }

    pub fn used_by(&self, tenant: &str) -> usize {
        self.used.get(tenant).copied().unwrap_or(0)
    }

    pub fn total(&self) -> usize {
        self.total
    }

    /// The most that one tenant uses. A full store evicts from such a tenant.
    pub fn largest(&self) -> usize {
        self.used.values().copied().max().unwrap_or(0)
    }

    /// Whether the tenant may take one more place. One tenant can take all `open` places. The `reserve` beyond them is for
    /// tenants that hold few.
    pub fn has_room(&self, tenant: &str, open: usize, reserve: usize) -> bool {
        self.total < open
            || (self.total - open < reserve && self.used_by(tenant) < reserve.div_ceil(RESERVE_PARTS))
    }

    fn set(&mut self, tenant: &str, amount: usize) {
        let before =
            if amount == 0 { self.used.remove(tenant) } else { self.used.insert(tenant.to_owned(), amount) };
        self.total = self.total - before.unwrap_or(0) + amount;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_that_is_given_back_leaves_no_entry() {
        let mut shares = TenantShares::default();
        shares.add("storm", 5);
        shares.add("calm", 2);
        shares.remove("storm", 1);
        assert_eq!((shares.total(), shares.largest(), shares.used_by("calm")), (6, 4, 2));
        shares.remove("storm", 4);
        shares.remove("calm", 2);
        assert_eq!(shares, TenantShares::default());
    }
}
