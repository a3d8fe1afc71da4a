//! Which build of hellojohn runs.

use std::fmt;

/// The name of a build. `Display` gives it as `--version` and the console show it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BuildInfo {
    pub version: &'static str,
    /// `unknown` if the sources were no git checkout.
    pub commit: &'static str,
    /// The newest format of the control plane that the build knows.
    pub format: u16,
}

impl fmt::Display for BuildInfo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (commit {}, format {})", self.version, self.commit, self.format)
    }
}
