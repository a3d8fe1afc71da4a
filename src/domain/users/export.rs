//! Everything that is stored of one user. The doc comments of the fields are published in the OpenAPI description.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::{Map, Value};

#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct UserExport {
    /// The newest 5,000 rows of each table, by its name. Tables and fields can change between releases.
    #[schemars(with = "BTreeMap<String, Vec<Map<String, Value>>>")]
    pub data: BTreeMap<&'static str, Vec<Value>>,
    /// The tables that have more rows.
    pub truncated: Vec<&'static str>,
}

impl UserExport {
    /// The row of the uploaded picture. It lacks the content, which may be in a bucket.
    pub fn picture_mut(&mut self) -> Option<&mut Value> {
        self.data.get_mut("pictures")?.first_mut()
    }
}
