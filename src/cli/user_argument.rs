//! A user on the command line: an id, an email address or a username.

use hellojohn_api::operations::users::{GetUserByUsername, SearchUsers, UserBody, UserFilter, UsernameQuery};
use hellojohn_client::{ApiClient, CallError};
use hellojohn_control::Slug;
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::login_name::LoginName;
use hellojohn_domain::accounts::user::UserId;

use super::error::CommandError;

#[derive(Debug, Clone)]
pub(super) enum UserArgument {
    Id(UserId),
    Email(Email),
    Username(String),
}

impl UserArgument {
    pub(super) fn parse(text: &str) -> Result<Self, &'static str> {
        match (text.parse(), Email::parse(text)) {
            (Ok(id), _) => Ok(Self::Id(id)),
            (_, Ok(email)) => Ok(Self::Email(email)),
            _ if LoginName::parse(text).is_some() => Ok(Self::Username(text.to_owned())),
            _ => Err("give a user's id, email address or username"),
        }
    }

    /// Only an id shows that the administrator knows the account. A stranger can choose an email address, and a name with it.
    pub(super) fn may_name_a_stranger(&self) -> bool {
        !matches!(self, Self::Id(_))
    }

    pub(super) async fn find_id(&self, api: &ApiClient, tenant: &Slug) -> Result<UserId, CommandError> {
        match self {
            Self::Id(id) => Ok(*id),
            Self::Email(email) => match find_by_email(api, tenant, email).await? {
                Some(id) => Ok(id),
                // An imported username can have the form of an email address. Nodes of version 0.3 refuse this request.
                // A user with another email address is not the one who is meant.
                None => match find_by_username(api, tenant, email.as_str()).await {
                    Ok(user) if user.email.is_empty() => Ok(user.id),
                    _ => Err(CommandError::failed(format!(
                        "the tenant {tenant} has no user {}",
                        email.as_str()
                    ))),
                },
            },
            Self::Username(name) => {
                find_by_username(api, tenant, name).await.map(|user| user.id).map_err(|error| {
                    CommandError::from(error).while_doing(format!("cannot find the user {name}"))
                })
            }
        }
    }
}

async fn find_by_username(api: &ApiClient, tenant: &Slug, name: &str) -> Result<UserBody, CallError> {
    let query = UsernameQuery { username: name.to_owned() };
    Ok(api.read(GetUserByUsername::call().tenant(tenant).query(&query)).await?.user)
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
