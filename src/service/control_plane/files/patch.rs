//! Reads the file of a tenant or client as a merge patch, and reports every field that does not fit.

use hellojohn_api::json::from_value;
use hellojohn_domain::control_plane::tenant_files::{FieldRemovals, FileField};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::draft::TenantDraft;
use crate::Result;

pub(super) const NONE_STORED: &str = "has no stored secret; set its variable, or create its file";

impl TenantDraft<'_> {
    /// `stored` is the present document, or `null`. For `staying` see [`FieldRemovals`].
    pub(super) fn read_patch<T: DeserializeOwned>(
        &mut self,
        document: &str,
        fields: &FileField,
        mut file: Map<String, Value>,
        stored: &Value,
        staying: &[&str],
    ) -> Result<T> {
        fields.retain_values(&mut file, &[], &mut |path, field, value| {
            read_value(path, field, value, stored).unwrap_or_else(|(code, why)| {
                self.add_problem(document, &path.join("."), code, why);
                false
            })
        });
        // The parser stops at the first mistake, so each value is then parsed by itself.
        if from_value::<T>(&Value::Object(file.clone())).is_err() {
            fields.retain_values(&mut file, &[], &mut |path, _, value| {
                let alone = path.iter().rev().fold(value.clone(), |inner, &name| json!({name: inner}));
                !matches!(self.report(document, from_value::<T>(&alone).map_err(Into::into)), Ok(None))
            });
        }
        FieldRemovals { prune: self.prune, staying, kept: &mut self.plan.kept }.add_to(
            &mut file,
            fields,
            stored,
            &[],
        );
        Ok(from_value(&Value::Object(file))?)
    }
}

/// Whether the value belongs into the patch, or the code and text of its problem.
fn read_value(
    path: &[&str],
    field: Option<&FileField>,
    value: &mut Value,
    stored: &Value,
) -> std::result::Result<bool, (&'static str, &'static str)> {
    let Some(field) = field else {
        let why = if path.iter().any(|name| name.contains('\u{a0}')) {
            "has a no-break space; replace it with a normal space"
        } else {
            "there is no such field in this file; check its spelling, case and indentation"
        };
        return Err(("unknown_field", why));
    };
    // `access:` without its lines must not open a client to all users.
    if value.is_null() {
        return Err((
            "wrong_type",
            "has no value; quote a value that begins with #, write {} for an empty object, or remove the line",
        ));
    }
    match value.as_bool().filter(|_| field.is_secret()) {
        Some(true) if path.iter().fold(stored, |object, name| &object[*name]).is_null() => {
            Err(("required", NONE_STORED))
        }
        Some(true) => Ok(false),
        Some(false) => {
            *value = Value::Null;
            Ok(true)
        }
        None => Ok(true),
    }
}
