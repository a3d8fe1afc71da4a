//! Checks the expiry that a role or an account is given. An administrator whose rights expire cannot make them last longer.

use hellojohn_control::documents::Tenant;
use hellojohn_control::format::CLAIMS_FORMAT;
use hellojohn_control::{Timestamp, View};
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::roles::held_roles::HeldRoles;
use hellojohn_domain::roles::role::Role;
use hellojohn_store::UnitOfWork;

use crate::audit::Administrator;
use crate::{Code, Error, Result};

/// Checks an expiry that an administrator sets.
///
/// # Errors
/// `validation_failed` at `field` for a time that has passed; `upgrade_pending`.
pub(crate) fn check_expiry(
    view: &View,
    field: &'static str,
    end: Option<Timestamp>,
    now: Timestamp,
) -> Result<()> {
    let Some(end) = end else { return Ok(()) };
    if end <= now {
        return Err(Error::invalid_field(
            field,
            "in_the_past",
            format!("{end} has passed; choose a later time"),
        ));
    }
    if !all_nodes_know_expiry(view) {
        let detail = "older nodes ignore an expiry; set it when the upgrade is complete";
        return Err(Error::new(Code::UpgradePending).detail(detail));
    }
    Ok(())
}

pub(crate) fn all_nodes_know_expiry(view: &View) -> bool {
    view.format() >= CLAIMS_FORMAT
}

/// Follows a grant with an expiry. The administrator would otherwise believe that a permanent role now expires.
///
/// # Errors
/// `validation_failed` if one of the added roles has no expiry.
pub(crate) async fn check_added_roles_expire(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    user: &User,
    added: &[Role],
) -> Result<()> {
    let expiries = work.roles().held(user.id).await?.expiries(tenant);
    let Some(role) = added.iter().find(|role| !expiries.contains_key(role.as_str())) else { return Ok(()) };
    let why = format!(
        "{} already has {role} without an expiry; change its expiry instead, or remove it at its source. Nothing was changed",
        user.label()
    );
    Err(Error::invalid_field("until", "permanent", why))
}

/// An administrator whose rights expire could keep them through an account that administers for longer. Call it before a
/// change of an account.
///
/// # Errors
/// `forbidden` if the account is still an administrator when the caller's rights expire.
pub(super) async fn check_does_not_outlast(
    work: &mut UnitOfWork,
    by: &Administrator,
    user: &User,
) -> Result<()> {
    let Some(end) = by.rights_expire_at.filter(|end| !user.is_expired_at(*end)) else { return Ok(()) };
    let roles = work.roles().held(user.id).await?.at(end);
    if user.sys_admin || roles.stored().any(Role::is_system) {
        return Err(outlasts(end));
    }
    Ok(())
}

/// Follows a grant of roles. The account's expiry is no excuse, because a colleague may enable the account again.
///
/// # Errors
/// `forbidden` if a `sys:` role outlasts the caller's rights, and did not `before`.
pub(crate) async fn check_roles_do_not_outlast(
    work: &mut UnitOfWork,
    by: &Administrator,
    user: &User,
    before: HeldRoles,
) -> Result<()> {
    let Some(end) = by.rights_expire_at else { return Ok(()) };
    let (before, after) = (before.at(end), work.roles().held(user.id).await?.at(end));
    let is_new = |role: &&Role| before.stored().all(|held| held != *role);
    if after.stored().filter(is_new).any(Role::is_system) { Err(outlasts(end)) } else { Ok(()) }
}

/// Follows a new expiry of an account, which was `before`. The expiry of its role is no excuse, because a colleague may extend that.
///
/// # Errors
/// `forbidden` if an administrator's account was extended beyond the caller's rights.
pub(crate) async fn check_account_does_not_outlast(
    work: &mut UnitOfWork,
    by: &Administrator,
    user: &User,
    before: Option<Timestamp>,
) -> Result<()> {
    let is_extended = before.is_some_and(|before| !user.is_expired_at(before));
    let Some(end) = by.rights_expire_at.filter(|end| is_extended && !user.is_expired_at(*end)) else {
        return Ok(());
    };
    if user.sys_admin || work.roles().held(user.id).await?.stored().any(Role::is_system) {
        return Err(outlasts(end));
    }
    Ok(())
}

fn outlasts(end: Timestamp) -> Error {
    Error::new(Code::Forbidden).detail(format!(
        "your rights expire at {end}, so you cannot make or change an administrator whose rights last longer; ask a \
         permanent administrator"
    ))
}
