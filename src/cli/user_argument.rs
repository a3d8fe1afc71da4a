//! A user on the command line: an id or an email address.

use hellojohn_api::operations::users::{SearchUsers, UserFilter};
use hellojohn_client::ApiClient;
use hellojohn_control::Slug;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::user::UserId;

use super::error::CommandError;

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
    // Nodes of version 0.2 ignore the filter `email`. The search matches beginnings, and a whole address comes first.
    let filter = UserFilter { q: Some(email.key().to_owned()), ..UserFilter::default() };
    let page = api.read(SearchUsers::call().tenant(tenant).limit(1).query(&filter)).await?;
    let is_same = |found: &str| Email::parse(found).is_ok_and(|found| found.key() == email.key());
    Ok(page.items.first().filter(|user| is_same(&user.email)).map(|user| user.id))
}
