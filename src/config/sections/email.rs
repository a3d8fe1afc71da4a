//! `email`: the links and templates of mails to users.

use std::path::PathBuf;

use crate::layers::Resolved;
use crate::section_reader::SectionReader;
use crate::setting::section;
use crate::value::url::{self, BaseUrl};
use crate::value::{existing_directory, switch};

section! {
    /// Emails to users.
    pub struct EmailConfig in "email" {
        /// The base URL of the links in emails. It points to the hosted pages, or to your own pages at `/verify-email`
        /// and `/reset`. It is never taken from a request.
        base_url: BaseUrl = Derived("server.public_url", default_base_url), env ["EMAIL_BASE_URL"], Public,
            url::base_url;
        /// A directory with email templates. Each file replaces the built-in template of the same name.
        templates_dir: Option<PathBuf> = Unset("the built-in templates"), env ["EMAIL_TEMPLATES_DIR"], Public,
            existing_directory;
        /// Write the links in emails to the log, for development without a mail server. This is always off when the
        /// issuer uses https.
        debug_links: bool = Literal("0"), env ["EMAIL_DEBUG_LINKS"], Public, switch;
    }
}

impl EmailConfig {
    /// Links that change passwords must not be in the logs of a real installation, so an https issuer switches this
    /// off.
    pub(crate) fn validate(&mut self, issuer: &BaseUrl, intake: &mut SectionReader<'_>) {
        if self.debug_links {
            if issuer.is_https() {
                self.debug_links = false;
                intake.warn("email.debug_links", "is off, because the issuer is https");
            } else {
                intake.warn("email.debug_links", "the log has links that log users in and change passwords");
            }
        }
        if issuer.is_https() && !self.base_url.is_https() && !self.base_url.is_loopback() {
            intake.warn("email.base_url", "links in mails are opened without encryption; use https");
        }
    }
}

fn default_base_url(resolved: &Resolved) -> Option<String> {
    resolved.text("server.public_url")
}
