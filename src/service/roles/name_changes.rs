//! A request that adds and removes roles, permissions or members, and its limits.

use std::collections::BTreeSet;

use crate::{Error, FieldError, Result};

/// Names to add and to remove. No name may be in both lists.
#[derive(Debug, Clone, Default)]
pub struct NameChanges<T> {
    /// Names to add. Ignored if present.
    pub add: Vec<T>,
    /// Names to remove. Ignored if absent.
    pub remove: Vec<T>,
}

impl<T: Ord> NameChanges<T> {
    /// # Errors
    /// `validation_failed` for names in both lists, reserved names, and lists that are too long.
    pub(super) fn check(
        &self,
        max: usize,
        why_reserved: &'static str,
        reserved: impl Fn(&T) -> bool,
    ) -> Result<()> {
        let mut errors = Vec::new();
        for (field, list) in [("add", &self.add), ("remove", &self.remove)] {
            if list.len() > max {
                errors.push(FieldError::new(field, "too_many", format!("must have at most {max} names")));
            }
        }
        for (index, name) in self.add.iter().enumerate() {
            if reserved(name) {
                errors.push(FieldError::new(format!("add[{index}]"), "reserved", why_reserved));
            }
        }
        let added: BTreeSet<&T> = self.add.iter().collect();
        for (index, name) in self.remove.iter().enumerate() {
            if added.contains(name) {
                let message = "is also to be added";
                errors.push(FieldError::new(format!("remove[{index}]"), "contradiction", message));
            }
        }
        if errors.is_empty() { Ok(()) } else { Err(Error::invalid(errors)) }
    }
}

pub(super) fn check_count(count: usize, max: usize, what: &str) -> Result<()> {
    if count <= max {
        return Ok(());
    }
    let message = format!("there would be {count} {what}, and there may be {max}; remove others first");
    Err(Error::invalid_field("add", "too_many", message))
}
