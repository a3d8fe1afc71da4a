//! Reads the response of the hook for claims.

use serde_json::{Map, Value};

/// Most bytes of all values together as JSON, because a token is sent with every request.
const MAX_BYTES: usize = 2048;
/// Most levels of lists and objects in a value. Libraries refuse a token that is nested too deeply.
const MAX_DEPTH: usize = 16;

/// What the hook has supplied, by name.
pub(crate) type HookValues = Map<String, Value>;

/// The values of a response, or what is wrong with it. The reason never quotes the response, because it is logged.
pub(super) fn read_values(body: &[u8]) -> Result<HookValues, String> {
    let mut response: Value =
        serde_json::from_slice(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body)).unwrap_or_default();
    let values =
        match response.get_mut("values").map(Value::take) {
            Some(Value::Object(values)) => values,
            // PHP writes an empty map so.
            Some(Value::Array(items)) if items.is_empty() => Map::new(),
            _ => return Err(
                r#"its response must be JSON with the object `values`, such as {"values": {"plan": "pro"}}"#
                    .to_owned(),
            ),
        };
    let bytes = serde_json::to_vec(&values).map_or(usize::MAX, |json| json.len());
    if bytes > MAX_BYTES {
        return Err(format!("its values have {bytes} bytes as JSON, and may have {MAX_BYTES}"));
    }
    if values.values().any(|value| depth(value) > MAX_DEPTH) {
        return Err(format!("a value has more than {MAX_DEPTH} levels of lists and objects"));
    }
    Ok(values)
}

fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    #[test]
    fn responses_are_read_as_servers_write_them() {
        let read = |body: &str| read_values(body.as_bytes()).map(Value::Object);
        assert_eq!(read("\u{feff}{\"values\": {\"seats\": 5}, \"more\": 1}\r\n"), Ok(json!({"seats": 5})));
        assert_eq!(read(r#"{"values": []}"#), Ok(json!({})));
        for body in ["", "<html>", r#"{"plan": "pro"}"#, r#"{"values": [1]}"#, r#"{"values": null}"#, "[]"] {
            assert!(read(body).unwrap_err().contains("the object `values`"), "{body}");
        }
        let nested =
            |levels| format!(r#"{{"values": {{"a": {}{}}}}}"#, "[".repeat(levels), "]".repeat(levels));
        assert!(read(&nested(MAX_DEPTH)).is_ok());
        assert!(read(&nested(MAX_DEPTH + 1)).unwrap_err().contains("levels"));
    }

    proptest! {
        #[test]
        fn values_arrive_whole_or_not_at_all(values in prop::collection::btree_map(".{0,8}", ".{0,300}", 0..12)) {
            let values = json!(values);
            let body = serde_json::to_vec_pretty(&json!({"values": values})).unwrap();
            let expected = (values.to_string().len() <= MAX_BYTES).then_some(values);
            prop_assert_eq!(read_values(&body).ok().map(Value::Object), expected);
        }
    }
}
