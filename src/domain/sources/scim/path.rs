//! Paths to attributes, and filters (RFC 7644 §3.4.2.2, §3.5.2). A filter is comparisons by `eq`, joined by `and`.

use serde_json::Value;

use super::schema::{self, EMPLOYMENT, ENTERPRISE, ScimAttribute, ScimKind, ScimShape};
use super::{ScimFault, ScimObject, ScimResult};

/// Longest path or filter, in bytes.
const MAX_LENGTH: usize = 4096;
/// Filters can name it, although no client sets it.
const ID: ScimAttribute = ScimAttribute { name: "id", shape: ScimShape::Text };

/// `emails[type eq "work"].value`.
#[derive(Debug, Clone, PartialEq)]
pub struct ScimPath {
    /// From the resource down: at least one.
    pub steps: Vec<&'static ScimAttribute>,
    /// What the objects of the list among them must have.
    pub only: ScimObject,
}

impl ScimPath {
    /// `None` for an attribute that is not kept here.
    pub fn parse(kind: ScimKind, text: &str) -> ScimResult<Option<Self>> {
        match read_path(kind, text.trim()) {
            Some((path, "")) => Ok(path),
            _ => Err(ScimFault::new(
                "invalidPath",
                format!("{text} is no path, or has another comparison than eq"),
            )),
        }
    }

    /// The names, joined by dots.
    pub fn names(&self) -> String {
        self.steps.iter().map(|step| step.name).collect::<Vec<_>>().join(".")
    }

    /// Whether an object of the list is meant.
    pub fn selects(&self, item: &Value) -> bool {
        let is_equal = |one: &Value, other: &Value| {
            one == other
                || one
                    .as_str()
                    .zip(other.as_str())
                    .is_some_and(|(one, other)| one.eq_ignore_ascii_case(other))
        };
        self.only.iter().all(|(name, wanted)| item.get(name).is_some_and(|value| is_equal(value, wanted)))
    }
}

/// The comparisons of a filter: the names of a path, and the text that it must be.
pub fn parse_filter(kind: ScimKind, text: &str) -> ScimResult<Vec<(String, String)>> {
    let read = || {
        let (mut rest, mut found) = (text.trim(), Vec::new());
        loop {
            let (path, after) = read_path(kind, rest)?;
            let path = path?;
            // `members[value eq "…"]` is a comparison by itself.
            let (value, after) =
                read_value(after).or_else(|| Some((path.only.get("value")?.clone(), after)))?;
            found.push((path.names(), value.as_str()?.to_owned()));
            if after.is_empty() {
                return Some(found);
            }
            rest = keyword(after, "and")?;
        }
    };
    read().ok_or_else(|| {
        ScimFault::new("invalidFilter", "a filter must compare attributes with texts by eq, joined by and")
    })
}

/// The path at the start of the text, and what follows.
fn read_path(kind: ScimKind, text: &str) -> Option<(Option<ScimPath>, &str)> {
    let is_end = |c: char| c == '[' || c.is_whitespace();
    let (names, mut rest) = text.split_at(text.find(is_end).unwrap_or(text.len()));
    if names.is_empty() || text.len() > MAX_LENGTH {
        return None;
    }
    let mut steps = resolve(kind, names);
    let mut only = ScimObject::new();
    if let Some(mut inside) = rest.strip_prefix('[') {
        let parts = steps.as_ref().and_then(|steps| steps.last()).map_or(&[][..], |list| list.parts());
        rest = loop {
            let (name, after) = inside.trim_start().split_once(' ')?;
            let (value, after) = read_value(after)?;
            match schema::find(parts, name) {
                Some(part) => drop(only.insert(part.name.to_owned(), part.read(&value).ok()??)),
                None => steps = None,
            }
            match after.trim_start().strip_prefix(']') {
                Some(after) => break after,
                None => inside = keyword(after, "and")?,
            }
        };
        if let Some(below) = rest.strip_prefix('.') {
            let (name, after) = below.split_at(below.find(is_end).unwrap_or(below.len()));
            (steps, rest) = (
                steps.zip(schema::find(parts, name)).map(|(steps, part)| [steps, vec![part]].concat()),
                after,
            );
        }
    }
    Some((steps.map(|steps| ScimPath { steps, only }), rest))
}

fn resolve(kind: ScimKind, names: &str) -> Option<Vec<&'static ScimAttribute>> {
    if names.eq_ignore_ascii_case(ID.name) {
        return Some(vec![&ID]);
    }
    if let Some(whole) = schema::find(kind.attributes(), names) {
        return Some(vec![whole]);
    }
    let (urn, names) = names.rsplit_once(':').unwrap_or(("", names));
    let is_extension =
        urn.eq_ignore_ascii_case(ENTERPRISE) || urn.is_empty() && schema::find(EMPLOYMENT, names).is_some();
    if !is_extension && !urn.is_empty() && !urn.eq_ignore_ascii_case(&kind.schema()) {
        return None;
    }
    let mut steps: Vec<&ScimAttribute> = Vec::new();
    for name in is_extension.then_some(ENTERPRISE).into_iter().chain(names.split('.')) {
        steps.push(schema::find(steps.last().map_or(kind.attributes(), |above| above.parts()), name)?);
    }
    Some(steps)
}

/// `eq` and a JSON value, and what follows.
fn read_value(text: &str) -> Option<(Value, &str)> {
    let text = keyword(text, "eq")?;
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<Value>();
    let value = values.next()?.ok()?;
    Some((value, text.get(values.byte_offset()..)?))
}

fn keyword<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let (first, rest) = text.trim_start().split_once(' ')?;
    first.eq_ignore_ascii_case(word).then(|| rest.trim_start())
}
