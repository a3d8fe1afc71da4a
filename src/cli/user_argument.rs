//! A user on the command line: an id or an email address.

use hellojohn_control::Slug;
use hellojohn_domain::email::Email;
use hellojohn_domain::user::UserId;

use super::api::{ApiClient, escaped};
use super::error::CommandError;
use super::terminal::cell;

#[derive(Debug, Clone)]
pub(super) enum UserArgument {
    Id(UserId),
    Email(Email),
}

impl UserArgument {
    pub(super) fn parse(text: &str) -> Result<Self, &'static str> {
        match text.parse() {
            Ok(id) => Ok(Self::Id(id)),
            Err(_) => Email::parse(text).map(Self::Email).map_err(|_| "give a user's id or email address"),
        }
    }

    pub(super) async fn find_id(&self, api: &ApiClient, tenant: &Slug) -> Result<UserId, CommandError> {
        match self {
            Self::Id(id) => Ok(*id),
            Self::Email(email) => find_by_email(api, tenant, email).await?.ok_or_else(|| {
                CommandError::failed(format!("the tenant {tenant} has no user {}", email.as_str()))
            }),
        }
    }
}

pub(super) async fn find_by_email(
    api: &ApiClient,
    tenant: &Slug,
    email: &Email,
) -> Result<Option<UserId>, CommandError> {
    // The search matches beginnings, and a whole address comes first.
    let path = format!("/v1/admin/users?tenant_id={tenant}&limit=1&q={}", escaped(email.key()));
    let page = api.get(&path).await?.body;
    let is_same = Email::parse(&cell(&page, "/items/0/email")).is_ok_and(|found| found.key() == email.key());
    Ok(cell(&page, "/items/0/id").parse().ok().filter(|_| is_same))
}
