//! Notifies the owner of an account by mail when somebody logs in from a new device.
//!
//! Somebody who knows the password could send many `User-Agent`s and flood the owner with mails. So there is a pause between
//! two mails: the first is sent at once, the second after the pause. Further new devices within the pause cause no mail and
//! are not remembered, so that their next login is reported.
//!
//! A device is the `User-Agent` without digits, so that an update does not look like a new device. A login with the same
//! `User-Agent` as the owner's is not noticed.

use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::Tenant;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::delivery::mail::MailKind;
use hellojohn_store::UnitOfWork;
use sha2::{Digest as _, Sha256};

use super::LoginService;
use crate::Result;
use crate::audit::Requester;

/// How long a device is remembered after its last login.
const KNOWN_FOR: Duration = Duration::from_secs(180 * 24 * 60 * 60);
/// Least time between two mails to the owner of an account.
const PAUSE: Duration = Duration::from_secs(60 * 60);

impl LoginService {
    /// Remembers the device of a login, and queues a mail if it is new. The account's row must be locked. No mail goes to an
    /// unverified address, which may be somebody else's. Returns whether the account has other devices, and not this one.
    pub(crate) async fn remember_device(
        &self,
        work: &mut UnitOfWork,
        tenant: &Tenant,
        user: &User,
        requester: &Requester,
        now: Timestamp,
    ) -> Result<bool> {
        let can_mail = user.email_verified && self.0.mails.has_server(tenant);
        if !can_mail && !tenant.settings.has_events() {
            return Ok(false);
        }
        let user_agent = requester.user_agent.as_deref();
        let device = device_hash(user, user_agent);
        let known = work.known_devices().look_up(user.id, &device, now).await?;
        let is_new = known.any && !known.this;
        if is_new && can_mail {
            let due = work.known_devices().next_notice(user.id, now, PAUSE).await;
            let Some(due) = due? else { return Ok(is_new) };
            let mail = self.0.mails.notice(tenant, MailKind::NewDevice, user, Some(requester), now)?;
            let Some(mail) = mail else { return Ok(is_new) };
            work.mail_tokens().queue_notice(user.id, &mail, due).await?;
        }
        work.known_devices().remember(user.id, &device, now, now.plus(KNOWN_FOR)).await?;
        Ok(is_new)
    }
}

fn device_hash(user: &User, user_agent: Option<&str>) -> [u8; 32] {
    let family = user_agent.unwrap_or_default().chars().filter(|c| !c.is_ascii_digit());
    let mut hash = Sha256::new();
    // The account is part of the hash, so that rows do not show which users use the same program.
    hash.update(user.id.0.as_bytes());
    hash.update(family.collect::<String>().as_bytes());
    hash.finalize().into()
}
