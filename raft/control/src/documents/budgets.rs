//! What a tenant may use of the installation.

use super::declaration::declare::object;
use super::declaration::value::TextRule;

object! {
    /// Limits on the shared resources that the tenant may use. Only `sys:admin` can change them.
    pub struct Budgets in "camelCase", patch BudgetsPatch {
        /// The maximum size of the tenant's settings, clients and scopes, in bytes of JSON. Default: 32 MiB.
        SysAdmin state_bytes / "stateBytes": u32 [1_024..=2_000_000_000] = 32 * 1024 * 1024;
        /// The maximum number of emails per day through the installation's mail server. If this field is set, the
        /// tenant's own administrators may remove `smtp`. Default: 100,000.
        SysAdmin mails_per_day / "mailsPerDay": Option<u32> [0..=100_000_000] = None;
        /// The maximum number of emails per day to one email address. Default: 200.
        SysAdmin mails_per_recipient / "mailsPerRecipient": u32 [1..=1_000_000] = 200;
        /// The maximum number of SMS messages per day. Without this field, the tenant's own administrators may raise
        /// `sms.perDay` to 10,000.
        SysAdmin sms_per_day / "smsPerDay": Option<u32> [0..=10_000_000] = None;
        /// The networks in which the tenant's LDAP servers may be. `SERVER_DIRECTORY_NETWORKS` applies as well. If the
        /// list is empty, the tenant can use only servers that `sys:admin` has chosen.
        SysAdmin directory_networks / "directoryNetworks": Vec<String> [TextRule::Short("10.1.0.0/16")] = Vec::new();
    }
}

impl Budgets {
    /// `mailsPerDay` unless it is set.
    pub const MAILS_PER_DAY: u32 = 100_000;
    /// The highest `sms.perDay` that a tenant's own administrator may set, unless `smsPerDay` is set.
    pub const SMS_PER_DAY: u32 = 10_000;
}
