//! Notifies the owner of an account by mail when somebody logs in from a new device.
//!
//! Somebody who knows the password could send many `User-Agent`s and flood the owner with mails. So there is a pause between
//! two mails: the first is sent at once, the second after the pause. Further new devices within the pause cause no mail and
//! are not remembered, so that their next login is reported.
//!
//! A browser on the hosted pages is known by its cookie. Any other program is known by its network and its `User-Agent`
//! without digits, so that an update does not look like a new device. Earlier formats knew only the `User-Agent`. Each such entry
//! passes for one device, so that an upgrade causes no notices.

use std::net::IpAddr;
use std::time::Duration;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::Tenant;
use hellojohn_control::format::DEVICE_COOKIE_FORMAT;
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::delivery::mail::MailKind;
use hellojohn_store::UnitOfWork;
use hellojohn_store::pg::login::known_devices::DeviceHashes;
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
        (user, known): (&User, &DeviceHashes),
        requester: &Requester,
        now: Timestamp,
    ) -> Result<bool> {
        let can_mail = user.email_verified && self.0.mails.has_server(tenant);
        if !can_mail && !tenant.settings.has_events() {
            return Ok(false);
        }
        let former = hash_for(user, &[program_of(requester).as_bytes()]);
        let is_upgraded = self.0.plane.view().format() >= DEVICE_COOKIE_FORMAT;
        let device = if is_upgraded { device_hash(user, requester) } else { former };
        if known.contains(&former) && !known.contains(&device) {
            work.known_devices().forget(user.id, &former).await?;
        }
        let is_new = !known.is_empty() && !known.contains(&device) && !known.contains(&former);
        if is_new && can_mail {
            let due = work.known_devices().next_notice(user.id, now, PAUSE).await;
            let Some(due) = due? else { return Ok(is_new) };
            let mail = self.0.mails.notice(tenant, MailKind::NewDevice, user, Some(requester), now)?;
            let Some(mail) = mail else { return Ok(is_new) };
            work.mail_tokens().queue_notice(user.id, &mail, due).await?;
        }
        work.known_devices().remember(user.id, (&device, known), now, now.plus(KNOWN_FOR)).await?;
        Ok(is_new)
    }
}

/// No `User-Agent` has a control character, so the kinds of hashes differ.
fn device_hash(user: &User, requester: &Requester) -> [u8; 32] {
    if let Some(browser) = &requester.browser {
        return hash_for(user, &[b"\0cookie", browser.expose().as_bytes()]);
    }
    // Providers move their customers within a /24 or a /48.
    let network = match requester.ip.to_canonical() {
        IpAddr::V4(ip) => ip.octets()[..3].to_vec(),
        IpAddr::V6(ip) => ip.octets()[..6].to_vec(),
    };
    hash_for(user, &[program_of(requester).as_bytes(), b"\0network", &network])
}

fn program_of(requester: &Requester) -> String {
    requester.user_agent.as_deref().unwrap_or_default().chars().filter(|c| !c.is_ascii_digit()).collect()
}

/// The account is part of the hash, so that rows do not show which users share a device.
fn hash_for(user: &User, parts: &[&[u8]]) -> [u8; 32] {
    Sha256::new_with_prefix(user.id.0.as_bytes()).chain_update(parts.concat()).finalize().into()
}
