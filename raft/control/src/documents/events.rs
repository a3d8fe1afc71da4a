//! The settings of a tenant's events.

use super::TenantSettings;
use super::declaration::declare::object;
use super::webhooks::REFRESH_EVENT;
use crate::format::ACCESS_FORMAT;

object! {
    /// The settings of the tenant's events.
    pub struct EventSettings in "camelCase", patch EventSettingsPatch {
        /// Whether events are written. A webhook for events overrides false. Default: true once `events` is set.
        RecentLogin enabled: bool = true, since ACCESS_FORMAT;
        /// How many days an event can be read. Default: 7.
        RecentLogin retention_days / "retentionDays": u16 [1..=30] = 7;
        /// Whether every refresh of a token is an event. Default: false.
        RecentLogin refreshes: bool = false;
        /// How many failed logins from one IP address make the event `login.attack`. Default: 50.
        RecentLogin attack_failures / "attackFailures": u32 [2..=10_000] = 50;
        /// The time in which those failed logins are counted, in seconds. Default: 300.
        RecentLogin attack_window_seconds / "attackWindowSeconds": u32 [1..=86_400] = 300;
    }
}

impl TenantSettings {
    /// Whether the tenant's events are written.
    pub fn has_events(&self) -> bool {
        self.events.as_ref().is_some_and(|events| events.enabled)
            || self.webhooks.values().any(|webhook| !webhook.is_collector())
    }

    /// The settings of events that are set, or the defaults.
    pub fn event_settings(&self) -> EventSettings {
        self.events.clone().unwrap_or_default()
    }

    /// Whether somebody has subscribed to refreshes.
    pub fn has_refresh_events(&self) -> bool {
        self.events.as_ref().is_some_and(|events| events.refreshes)
            || self.webhooks.values().any(|webhook| webhook.wants(REFRESH_EVENT))
    }
}
