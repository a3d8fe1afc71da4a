//! The outboxes, and what is sent from them: mails, text messages and logout notices. No request waits for a receiver.
//!
//! An outbox is a table in PostgreSQL. Any node claims the due rows for a limited time. If that node fails, another one
//! sends them. The outboxes visit each tenant's own database in a task of its own, so one that hangs delays no other
//! tenant's messages.
//!
//! A unit of work notes the users who lose a role in it, and the messages that it queues. `UnitOfWork::commit` revokes
//! those users' tokens at the clients that refuse them, in the same transaction. It then starts the delivery of the
//! messages. `commit_duties` has that code. Code that changes roles must lock the account.
//!
//! It may use `tokens`, `audit`, `access` and `user_store`. Must never decide whether an account changes.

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
