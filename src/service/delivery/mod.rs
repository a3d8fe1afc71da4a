//! The outboxes, and what is sent from them: mails, text messages and logout notices. No request waits for a receiver.

mod commit_duties;
mod logout;
pub mod mail;
pub mod outbox;
pub mod sent_codes;
mod sms;

pub use logout::{LogoutOutbox, LogoutSender};
pub use mail::{MailOutbox, MailSamples, MailSender, MailSettings, MailWriter};
pub use outbox::Outbox;
pub use sms::{SmsOutbox, SmsSender};

/// The window of the budgets for mails and text messages.
pub(crate) const DAY: std::time::Duration = std::time::Duration::from_secs(24 * 60 * 60);
