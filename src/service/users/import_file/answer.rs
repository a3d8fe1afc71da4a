//! The answer of the import route, which the command line and the console read.

use hellojohn_domain::user::UserId;
use serde::{Deserialize, Serialize};

use super::LineProblem;

#[derive(Debug, Serialize, Deserialize)]
pub struct ImportAnswer {
    pub created: usize,
    pub unchanged: usize,
    pub refused: usize,
    pub dry_run: bool,
    pub results: Vec<LineResult>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct LineResult {
    /// Index in `users`, from 0.
    pub index: usize,
    pub status: LineStatus,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<UserId>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<LineProblem>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LineStatus {
    Created,
    Unchanged,
    Refused,
}
