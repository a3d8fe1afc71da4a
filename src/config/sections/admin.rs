//! `admin`: who may use the administration API.

use hellojohn_control::Slug;

use crate::section_reader::SectionReader;
use crate::setting::{RawValue, section};
use crate::value::{Invalid, each, quoted, switch, texts};

section! {
    /// Administrators.
    pub struct AdminConfig in "admin" {
        /// Require administrator privileges on the admin API. With 0, the API accepts any valid token of an admin
        /// tenant. Use 0 only for development: cluster mode refuses it.
        enforce: bool = Literal("1"), env ["ADMIN_ENFORCE"], Public, switch;
        /// The IDs (subjects) of users who are administrators without needing a role.
        subs: Vec<String> = Literal(""), env ["ADMIN_SUBS"], Public, texts;
        /// The tenants whose users can be administrators of the installation. These tenants use the global database.
        tenants: Vec<Slug> = Literal("local"), env ["ADMIN_TENANTS"], Public, slugs;
    }
}

impl AdminConfig {
    /// `embedded` is true in cluster mode.
    pub(crate) fn validate(&self, embedded: bool, intake: &mut SectionReader<'_>) {
        if self.tenants.is_empty() {
            intake.conflict(
                &["admin.tenants"],
                "is empty, so there would be no administrators",
                "name at least one tenant, or leave the key out for 'local'",
            );
        }
        if self.enforce {
            return;
        }
        if embedded {
            intake.conflict(
                &["admin.enforce", "cluster.mode"],
                "cannot be switched off in cluster mode",
                "leave ADMIN_ENFORCE out, or use CLUSTER_MODE=off for development",
            );
        } else {
            intake.warn(
                "admin.enforce",
                "every valid token of an admin tenant has the rights of an administrator",
            );
        }
    }
}

pub(super) fn slugs(raw: &RawValue) -> Result<Vec<Slug>, Invalid> {
    each(raw, |item| {
        Slug::parse(item)
            .map_err(|error| Invalid::new(format!("{} is not a tenant", quoted(item)), format!("a {error}")))
    })
}
