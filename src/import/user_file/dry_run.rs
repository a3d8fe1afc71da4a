//! The server rolls each batch of a dry run back. So the caller remembers what the earlier batches would have taken.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use hellojohn_api::operations::import::{LineProblem, LineResult, LineStatus};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::accounts::login_name::LoginName;
use hellojohn_domain::accounts::username::{PREFERRED_USERNAME, UsernameStem};
use serde_json::Value;

/// The lines that would be created, and their unique values. It keeps hashes, so that millions of users fit into memory.
#[derive(Debug, Default)]
pub struct DryRunMemory(HashSet<u64>);

impl DryRunMemory {
    /// Turns the results of the next batch into those of a real run.
    pub fn correct(&mut self, users: &[Value], results: &mut [LineResult]) {
        // The server has compared the lines of this batch with each other.
        let mut taken = Vec::new();
        for (user, result) in users.iter().zip(results) {
            let line = hash("", &user.to_string());
            if self.0.contains(&line) {
                result.status = LineStatus::Unchanged;
            }
            if result.status != LineStatus::Created {
                continue;
            }
            let email = user["email"].as_str().and_then(|text| Email::parse(text).ok());
            let username = name_in(&user["username"]).or_else(|| name_in(&user["userName"]));
            let made_name = email.as_ref().filter(|_| username.is_none()).map(UsernameStem::of);
            let values = [
                ("id", result.id.as_ref().map(ToString::to_string)),
                ("email", email.map(|email| email.key().to_owned())),
                ("username", username),
                ("username", name_in_attribute(&user["custom"])),
            ];
            let keys: Vec<_> =
                values.into_iter().filter_map(|(field, value)| Some((field, hash(field, &value?)))).collect();
            if let Some(&(field, _)) = keys.iter().find(|(_, key)| self.0.contains(key)) {
                let problem = LineProblem::of_line(&format!("{field}_taken"), "an earlier line has it");
                result.status = LineStatus::Refused;
                result.errors.push(LineProblem { field: field.to_owned(), ..problem });
            } else {
                taken.extend(keys.into_iter().map(|(_, key)| key).chain([line]));
                taken.extend(
                    made_name.as_ref().and_then(UsernameStem::plain).map(|name| hash("username", name)),
                );
            }
        }
        self.0.extend(taken);
    }
}

fn name_in(value: &Value) -> Option<String> {
    value.as_str().and_then(LoginName::parse).map(|name| name.folded().to_owned())
}

fn name_in_attribute(custom: &Value) -> Option<String> {
    let of_cell = custom.as_str().and_then(|text| serde_json::from_str::<Value>(text).ok());
    name_in(&of_cell.as_ref().unwrap_or(custom)[PREFERRED_USERNAME])
}

fn hash(field: &str, value: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    (field, value).hash(&mut hasher);
    hasher.finish()
}
