//! The values of one record, found by the names of their columns in any spelling.

use serde_json::{Map, Value};

/// The cells of a record that were not used yet.
pub(super) struct Cells(pub(super) Map<String, Value>);

impl Cells {
    pub(super) fn get(&self, name: &str) -> Option<&Value> {
        self.0.iter().find_map(|(key, value)| letters(key).eq(name.chars()).then_some(value))
    }

    /// Whether one of these cells fits. Takes them all.
    pub(super) fn any(&mut self, names: &[&str], fits: impl Fn(&Value) -> bool) -> bool {
        let mut found = false;
        self.0.retain(|key, value| {
            let is_named = names.contains(&simplified(key).as_str());
            found |= is_named && fits(value);
            !is_named
        });
        found
    }

    pub(super) fn take(&mut self, names: &[&str]) -> Option<Value> {
        let found =
            names.iter().find_map(|name| self.0.keys().find(|key| letters(key).eq(name.chars())))?.clone();
        self.0.remove(&found)
    }
}

pub(super) fn is_blank(value: &Value) -> bool {
    value.is_null() || value == ""
}

/// The same for a value of JSON and its cell in CSV.
pub(super) fn plain_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// The name in lower case, with letters and digits only.
pub(super) fn simplified(name: &str) -> String {
    letters(name).collect()
}

fn letters(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase)
}
