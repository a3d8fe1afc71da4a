//! Reads one field of a response that stays JSON, such as a tenant.

use hellojohn_client::CallError;
use hellojohn_control::documents::FieldPath;
use serde::de::DeserializeOwned;
use serde_json::Value;

pub fn read_field<T: DeserializeOwned>(field: &FieldPath, response: &Value) -> Result<T, CallError> {
    T::deserialize(field.of(response))
        .map_err(|error| CallError::Strange(format!("{}: {error}", field.dotted())))
}
