//! `register`: self-registration of users.

use crate::section_reader::SectionReader;
use crate::setting::section;
use crate::value::switch;

section! {
    /// Self-registration.
    pub struct RegisterConfig in "register" {
        /// Return tokens after a registration, so that the user need not log in.
        auto_login: bool = Literal("0"), env ["REGISTER_AUTO_LOGIN"], Public, switch;
        /// Give every registration the same response, so that it does not reveal which email addresses have an account.
        /// The user learns the result by email. This needs a mail server.
        enumeration_safe: bool = Literal("0"), env ["REGISTER_ENUMERATION_SAFE"], Public, switch;
    }
}

impl RegisterConfig {
    pub(crate) fn validate(&self, mail_server: bool, intake: &mut SectionReader<'_>) {
        if self.enumeration_safe && self.auto_login {
            intake.conflict(
                &["register.auto_login", "register.enumeration_safe"],
                "tokens in the answer would tell that the address was free",
                "switch register.auto_login off, or register.enumeration_safe",
            );
        }
        if self.enumeration_safe && !mail_server {
            intake.warn(
                "register.enumeration_safe",
                "without smtp.host, users of tenants without a mail server get no mail after a registration",
            );
        }
    }
}
