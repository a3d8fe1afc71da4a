//! What a tenant may use of the installation.

use super::declare::object;
use super::value::TextRule;

object! {
    /// What the tenant may use of the installation. Only `sys:admin` changes it.
    pub struct Budgets in "camelCase", patch BudgetsPatch {
        /// Bytes of the tenant's settings, clients and scopes as JSON; 32 MiB unless set.
        state_bytes / "stateBytes": u32 [1_024..=2_000_000_000] = 32 * 1024 * 1024;
        /// Mails a day through the installation's mail server; 100,000 unless set. If it is set, the tenant's own administrators
        /// may remove `smtp`.
        mails_per_day / "mailsPerDay": Option<u32> [0..=100_000_000] = None;
        /// Mails a day to one email address; 200 unless set.
        mails_per_recipient / "mailsPerRecipient": u32 [1..=1_000_000] = 200;
        /// Text messages a day. Unless it is set, the tenant's own administrators may raise `sms.perDay` to 10,000.
        sms_per_day / "smsPerDay": Option<u32> [0..=10_000_000] = None;
        /// The networks that the tenant's directories may reach, within `SERVER_DIRECTORY_NETWORKS`. Unless it is set, they reach
        /// only servers that `sys:admin` has chosen.
        directory_networks / "directoryNetworks": Vec<String> [TextRule::Short("10.1.0.0/16")] = Vec::new();
    }
}

impl Budgets {
    /// `mailsPerDay` unless it is set.
    pub const MAILS_PER_DAY: u32 = 100_000;
    /// The highest `sms.perDay` that a tenant's own administrator may set, unless `smsPerDay` is set.
    pub const SMS_PER_DAY: u32 = 10_000;
}
