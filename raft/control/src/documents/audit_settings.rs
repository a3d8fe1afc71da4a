//! What a tenant's audit log keeps.

use super::TenantSettings;
use super::declaration::declare::object;
use crate::format::LEAN_REFRESH_FORMAT;

object! {
    /// What the tenant's audit log keeps. Only `sys:admin` can change it.
    pub struct AuditSettings in "camelCase", patch AuditSettingsPatch {
        /// How many days the database keeps the tenant's audit rows. A shorter time deletes the older rows. Changes of
        /// the configuration stay at least for `AUDIT_RETENTION`. Default: `AUDIT_RETENTION`.
        SysAdmin retention_days / "retentionDays": Option<u16> [1..=3650] = None;
        /// Whether a successful refresh of a token is an audit row. Default: true.
        SysAdmin refreshes: bool = true;
        /// Whether only the first refresh of a session in each hour is an audit row, and each one from another IP address.
        /// Default: false.
        SysAdmin hourly_refreshes / "hourlyRefreshes": bool = false, since LEAN_REFRESH_FORMAT;
    }
}

impl TenantSettings {
    /// Whether successful refreshes get audit rows.
    pub fn audits_refreshes(&self) -> bool {
        self.audit.as_ref().is_none_or(|audit| audit.refreshes)
    }

    /// Whether refreshes that repeat an audited one of the same hour are left out.
    pub fn audits_refreshes_hourly(&self) -> bool {
        self.audit.as_ref().is_some_and(|audit| audit.hourly_refreshes)
    }
}
