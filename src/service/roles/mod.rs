mod group_members;
pub(crate) mod membership_requests;
pub(crate) mod user_roles;

pub use self::membership_requests::RequestableGroup;
pub use self::user_roles::NameChanges;
pub(crate) use self::user_roles::{check_permissions, write_permissions};
