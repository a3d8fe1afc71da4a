//! Pages of lists.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

/// Items of a page when the caller names no limit.
pub const DEFAULT_LIMIT: usize = 50;
/// Most items of a page.
pub const MAX_LIMIT: usize = 200;

/// A page of a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PageOf<T> {
    /// In the order of their keys.
    pub items: Vec<T>,
    /// `None` on the last page.
    pub next_cursor: Option<String>,
}

/// A page of a list that has a total.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "{T}Page")]
pub struct CountedPage<T> {
    pub items: Vec<T>,
    /// `null` on the last page.
    pub next_cursor: Option<String>,
    /// The items of all pages. A list with the parameter `total` has it on request, and any other on its first page.
    pub total: Option<u64>,
}

impl<T> PageOf<T> {
    pub fn with_total(self, total: Option<usize>) -> CountedPage<T> {
        CountedPage {
            items: self.items,
            next_cursor: self.next_cursor,
            total: total.map(|total| total as u64),
        }
    }
}

/// An item of a list.
pub trait PageItem: JsonSchema {
    /// The name of its page in the OpenAPI description.
    const PAGE: &'static str;
}

/// The cursor of the next page; `null` on the last page.
#[derive(Debug, JsonSchema)]
pub struct NextCursor(pub Option<String>);

impl<T: PageItem> JsonSchema for PageOf<T> {
    fn schema_name() -> Cow<'static, str> {
        T::PAGE.into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        page_schema(&generator.subschema_for::<T>(), generator)
    }
}

fn page_schema(item: &Schema, generator: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "object",
        "required": ["items", "next_cursor"],
        "properties": {
            "items": {"type": "array", "maxItems": MAX_LIMIT, "items": item},
            "next_cursor": generator.subschema_for::<NextCursor>(),
        },
    })
}
