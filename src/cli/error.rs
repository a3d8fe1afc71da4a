//! Exit codes, and errors that say what happened, why, and what to do, as text or as JSON.
//!
//! All texts of a failure are printed, so they must not contain credentials.

use std::fmt;

use serde_json::{Map, Value, json};

use super::terminal::printable;

/// Exit codes of the program; stable, scripts branch on them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExitKind {
    /// Done.
    Ok,
    /// Failed for a reason that has no exit code of its own.
    Failed,
    /// The command line, a file given to it or the configuration is wrong.
    Usage,
    /// No credentials, or they do not allow this.
    NotAuthorised,
    /// The document has changed, exists already, or another node leads.
    Conflict,
    /// Not possible now: no leader, no answer or no connection. Trying again later may help.
    Unavailable,
    /// The plan has changes.
    Changes,
}

impl ExitKind {
    /// The code that the process ends with.
    pub fn code(self) -> u8 {
        match self {
            ExitKind::Ok => 0,
            ExitKind::Failed => 1,
            ExitKind::Usage => 2,
            ExitKind::NotAuthorised => 3,
            ExitKind::Conflict => 4,
            ExitKind::Unavailable => 5,
            ExitKind::Changes => 6,
        }
    }
}

/// The error of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommandError {
    /// The exit code.
    pub exit: ExitKind,
    /// What happened, as one sentence without a full stop.
    pub what: String,
    /// Particulars, one line each.
    pub particulars: Vec<String>,
    /// What to do about it.
    pub remedy: Option<String>,
    /// Code of the server's error, where the server refused.
    pub code: Option<String>,
    /// Request id under which the server logged it.
    pub request_id: Option<String>,
}

impl CommandError {
    /// A failure of the kind `exit`.
    pub fn new(exit: ExitKind, what: impl Into<String>) -> Self {
        Self { exit, what: what.into(), particulars: Vec::new(), remedy: None, code: None, request_id: None }
    }

    /// Something went wrong.
    pub fn failed(what: impl Into<String>) -> Self {
        Self::new(ExitKind::Failed, what)
    }

    /// The command line, a file or the configuration is wrong.
    pub fn usage(what: impl Into<String>) -> Self {
        Self::new(ExitKind::Usage, what)
    }

    /// Adds a detail.
    #[must_use]
    pub fn because(mut self, particular: impl Into<String>) -> Self {
        self.particulars.push(particular.into());
        self
    }

    /// Adds the remedy.
    #[must_use]
    pub fn remedy(mut self, remedy: impl Into<String>) -> Self {
        self.remedy = Some(remedy.into());
        self
    }

    /// Puts the interrupted work in front: "cannot seed the tenant acme: …".
    #[must_use]
    pub fn while_doing(mut self, work: impl fmt::Display) -> Self {
        self.what = format!("{work}: {}", self.what);
        self
    }

    /// For programs.
    pub fn to_json(&self) -> Value {
        let mut error = Map::from_iter([
            ("what".to_owned(), json!(self.what)),
            ("exit_code".to_owned(), json!(self.exit.code())),
        ]);
        if !self.particulars.is_empty() {
            error.insert("particulars".to_owned(), json!(self.particulars));
        }
        for (name, value) in
            [("remedy", &self.remedy), ("code", &self.code), ("request_id", &self.request_id)]
        {
            if let Some(value) = value {
                error.insert(name.to_owned(), json!(value));
            }
        }
        json!({ "error": error })
    }
}

/// For human readers: several lines; control characters in the texts are escaped.
impl fmt::Display for CommandError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "error: {}", printable(&self.what))?;
        if let Some(code) = &self.code {
            write!(f, " [{}]", printable(code))?;
        }
        for particular in &self.particulars {
            write!(f, "\n  - {}", printable(particular))?;
        }
        if let Some(remedy) = &self.remedy {
            write!(f, "\n  what to do: {}", printable(remedy))?;
        }
        if let Some(request_id) = &self.request_id {
            write!(f, "\n  request id: {}", printable(request_id))?;
        }
        Ok(())
    }
}

impl std::error::Error for CommandError {}

impl From<hellojohn_config::ConfigErrors> for CommandError {
    fn from(errors: hellojohn_config::ConfigErrors) -> Self {
        let title = errors.title();
        let mut failure = CommandError::usage(title.trim_end_matches(':'));
        failure.particulars = errors.list().iter().map(ToString::to_string).collect();
        failure
            .remedy("'hellojohn config check' tells whether all is well; docs: configs/config.example.yaml")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_codes_are_those_of_the_documentation() {
        let all = [
            ExitKind::Ok,
            ExitKind::Failed,
            ExitKind::Usage,
            ExitKind::NotAuthorised,
            ExitKind::Conflict,
            ExitKind::Unavailable,
            ExitKind::Changes,
        ];
        assert_eq!(all.map(ExitKind::code), [0, 1, 2, 3, 4, 5, 6]);
    }

    #[test]
    fn a_failure_tells_what_why_and_what_to_do() {
        let mut failure = CommandError::failed("the server refused\u{1b}[2J")
            .because("name: must not be empty")
            .remedy("correct the file")
            .while_doing("cannot put the tenant acme");
        failure.code = Some("validation_failed".into());
        failure.request_id = Some("r1".into());
        insta::assert_snapshot!(failure.to_string(), @r"
        error: cannot put the tenant acme: the server refused\u{1b}[2J [validation_failed]
          - name: must not be empty
          what to do: correct the file
          request id: r1
        ");
        let json = failure.to_json();
        assert_eq!(json["error"]["code"], "validation_failed");
        assert_eq!(json["error"]["exit_code"], 1);
        assert_eq!(json["error"]["particulars"][0], "name: must not be empty");
    }
}
