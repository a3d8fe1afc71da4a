//! What is wrong with the installation.

use hellojohn_control::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Auth;
use crate::operation::operations;
use crate::response::body;

operations! {
    /// Examine the installation
    ///
    /// The node runs the checks of `hellojohn doctor`, which change nothing. That takes up to ten seconds while a host
    /// is silent.
    GetDiagnosis() = Get "/v1/admin/doctor" {
        tag: "cluster", plane: User, guard: Auth::Admin,
        response: Diagnosis,
        statuses: [200: body("The findings. A healthy installation has none.")],
    }
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Diagnosis {
    pub examined_at: Timestamp,
    /// The critical ones come first, and each cause before its symptoms.
    pub findings: Vec<DoctorFinding>,
    /// What could not be seen.
    pub not_checked: Vec<SkippedCheck>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct DoctorFinding {
    /// A stable name in `snake_case`. Later versions can add further ones.
    pub code: String,
    pub severity: FindingSeverity,
    /// The nodes, hosts or URLs that it concerns.
    pub subject: String,
    pub detail: String,
    pub remedy: String,
}

/// `critical`: requests fail now. `warning`: it needs an operator before the next failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FindingSeverity {
    Critical,
    Warning,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct SkippedCheck {
    pub subject: String,
    /// Why it was not checked.
    pub detail: String,
}
