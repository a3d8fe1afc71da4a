//! `flags`: switches.

use crate::section_reader::SectionReader;
use crate::setting::section;
use crate::value::switch;

section! {
    /// Switches.
    pub struct FlagsConfig in "flags" {
        /// Migrate the global database when the node starts.
        migrate: bool = Literal("0"), env ["FLAGS_MIGRATE"], Public, switch;
        /// Serve `POST /__dev/shutdown`, which stops the process. The route needs no token, so use it only in tests.
        allow_dev_shutdown: bool = Literal("0"), env ["ALLOW_DEV_SHUTDOWN"], Public, switch;
    }
}

impl FlagsConfig {
    pub(crate) fn validate(&self, intake: &mut SectionReader<'_>) {
        if self.allow_dev_shutdown {
            intake.warn(
                "flags.allow_dev_shutdown",
                "anybody who can connect to the listener can stop this process",
            );
        }
    }
}
