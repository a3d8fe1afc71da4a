pub(crate) mod invitation;
pub(crate) mod join_organization;
mod mailed_token;
pub(crate) mod register;
pub(crate) mod request_mail_link;
pub(crate) mod reset_password;
mod verify_email;

pub use self::invitation::InvitationOffer;
pub use self::join_organization::{JoinOffer, JoinRegistration};
pub use self::register::{FirstSession, NewAccount, Registration, RegistrationOutcome};
pub use self::request_mail_link::LinkRequest;
pub use self::reset_password::{CompletedReset, PasswordReset};
