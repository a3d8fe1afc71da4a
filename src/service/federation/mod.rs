//! Log in with an account at an identity provider.
//!
//! `start` redirects the user to the provider. `finish` takes the authorization response, and `account` finds the linked
//! account. A browser gets its session at once. An application with its own login page gets a code and redeems it (`login_code`).
//! Between two requests the state is in the database or in the `state` parameter, so any node can continue. Must never hold a
//! database connection while it calls a provider, and never link an account by an address that one side has not verified.

pub(crate) mod account;
pub(crate) mod finish;
mod link;
pub(super) mod login_code;
mod profile;
pub(crate) mod providers;
pub(crate) mod start;
mod state;
mod test_login;
mod trusted_mfa;

pub use self::finish::{SocialLogin, SocialOutcome, SocialReturn};
pub use self::login_code::LoginCodeRequest;
pub use self::start::{ProviderRedirect, SocialStart, SocialTarget};
