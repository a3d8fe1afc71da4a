//! Reads the account that an administrator names, and checks that the administrator may change it.

use hellojohn_control::Slug;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_store::UnitOfWork;

use super::expiry::check_does_not_outlast;
use crate::audit::Administrator;
use crate::{Code, Error, Result};

/// Reads an account that is to be changed, and locks it until the unit of work ends. A change of its roles waits for that.
///
/// # Errors
/// `user_not_found`; `forbidden` if the account has rights that the administrator lacks, or keeps them for longer.
pub(crate) async fn lock_user(work: &mut UnitOfWork, by: &Administrator, id: UserId) -> Result<User> {
    let user = work.users().find_for_update(id).await?.ok_or_else(|| user_not_found(work, id))?;
    check_may_change(work, by, &user).await?;
    Ok(user)
}

/// The checks of [`lock_user`]. Without its lock they are only a prediction.
pub(crate) async fn check_may_change(work: &mut UnitOfWork, by: &Administrator, user: &User) -> Result<()> {
    Box::pin(check_rights_over(work, by, user)).await?;
    if by.rights_expire_at.is_some() {
        Box::pin(check_does_not_outlast(work, by, user)).await?;
    }
    Ok(())
}

/// Checks an invitation that `by` sends to an email address. It needs no lock, because only its recipient can accept it.
///
/// # Errors
/// `forbidden` if `sys:tenant-users` invites an administrator.
pub(crate) async fn check_may_invite(work: &mut UnitOfWork, by: &Administrator, email: &Email) -> Result<()> {
    if by.rights.manages_only_users()
        && let Some(user) = work.users().find_by_email(email).await?
    {
        check_rights_over(work, by, &user).await?;
    }
    Ok(())
}

async fn check_rights_over(work: &mut UnitOfWork, by: &Administrator, user: &User) -> Result<()> {
    if by.rights.own_tenant().is_some() {
        by.rights.check_over(user.sys_admin, &work.roles().of_user(user.id).await?)?;
    }
    Ok(())
}

/// Reads an account.
pub(crate) async fn find_user(work: &mut UnitOfWork, id: UserId) -> Result<User> {
    let user = work.users().find_by_id(id).await?;
    user.ok_or_else(|| user_not_found(work, id))
}

/// Names the tenant, because a request without `tenant_id` searches that of its token.
fn user_not_found(work: &UnitOfWork, id: UserId) -> Error {
    let tenant = work.tenant().map_or("", Slug::as_str);
    Error::new(Code::UserNotFound).detail(format!("the tenant {tenant} has no user {id}"))
}
