//! Turns a file into a merge patch, by adding `null` for the stored fields that it leaves out.

use serde_json::{Map, Value, json};

use super::fields::{FileField, FileFieldKind};

/// Decides what happens to the stored fields that a file leaves out. A secret always stays.
#[derive(Debug)]
pub struct FieldRemovals<'a> {
    /// Whether named objects, such as groups, and objects with a secret are deleted.
    pub prune: bool,
    /// The paths that stay, with all below them. `*` is any name.
    pub staying: &'a [&'a str],
    /// Gets the paths that only `prune` deletes.
    pub kept: &'a mut Vec<String>,
}

impl FieldRemovals<'_> {
    /// Completes the part of a file at the path `above`.
    pub fn add_to(
        &mut self,
        file: &mut Map<String, Value>,
        parent: &FileField,
        stored: &Value,
        above: &[&str],
    ) {
        for (name, old) in stored.as_object().into_iter().flatten() {
            let Some(field) = parent.child(name).filter(|field| !field.is_secret() && field.default != *old)
            else {
                continue;
            };
            let path: Vec<&str> = above.iter().copied().chain([name.as_str()]).collect();
            if self.stays(&path) {
                continue;
            }
            // Such an object is always there, so each of its fields is decided by itself.
            if field.has_fields() && !field.default.is_null() {
                file.entry(name).or_insert_with(|| json!({}));
            }
            let is_named =
                matches!((&parent.kind, &field.kind), (FileFieldKind::Map(_), FileFieldKind::Object(_)));
            if let Some(given) = file.get_mut(name) {
                if let Value::Object(inner) = given {
                    self.add_to(inner, field, old, &path);
                }
            } else if !self.prune && (is_named || holds_secret(field, old)) {
                self.kept.push(path.join("."));
            } else {
                file.insert(name.clone(), Value::Null);
            }
        }
    }

    fn stays(&self, path: &[&str]) -> bool {
        self.staying.iter().any(|pattern| {
            pattern.split('.').count() == path.len()
                && pattern.split('.').zip(path).all(|(wanted, name)| wanted == "*" || wanted == *name)
        })
    }
}

fn holds_secret(field: &FileField, stored: &Value) -> bool {
    let mut inner = stored.as_object().into_iter().flatten();
    field.is_secret()
        || inner.any(|(name, value)| field.child(name).is_some_and(|child| holds_secret(child, value)))
}
