//! A field as the template `form` shows it.

use std::time::Duration;

use hellojohn_control::documents::{ClientJwk, JWT_SVID};
use hellojohn_texts::{self as texts, Language};
use serde::Serialize;
use serde_json::Value;

use super::fields::{FormControl, FormField, UNITS, texts_in};
use super::form_values::as_shown;
use crate::frame::finder::NameKind;
use crate::frame::visit::VisitParts;

/// Long, so that no form is saved without a secret that it shows as kept. The end of the session limits it too.
const KEPT_SECRET_LIFE: Duration = Duration::from_secs(90 * 24 * 60 * 60);
/// Hours. An 8 that is typed into an empty field seldom means seconds.
const EMPTY_DURATION_UNIT: u64 = 60 * 60;
/// The secret that has several lines. A password control would join pasted lines.
const SECRET_WITH_LINES: &str = "webhook.headers";

#[derive(Debug, Default, Serialize)]
pub(super) struct FieldView {
    /// The name and the id of its control.
    name: String,
    kind: &'static str,
    label: &'static str,
    help: &'static str,
    example: String,
    value: String,
    /// What is in force while the control is empty.
    placeholder: String,
    /// The options of a select, the boxes of a list, or the units of a duration.
    options: Vec<FieldOption>,
    /// The rows of a map, or the cells of a row.
    parts: Vec<FieldView>,
    /// What its picker finds, if it has one.
    pick: Option<NameKind>,
    is_stored: bool,
    /// A secret that was typed before a refusal, encrypted.
    kept: Option<String>,
}

#[derive(Debug, Serialize)]
struct FieldOption {
    value: String,
    label: String,
    is_chosen: bool,
}

/// The values of one control.
#[derive(Clone, Copy)]
pub(super) struct ControlValues<'a> {
    pub(crate) shown: &'a Value,
    pub(crate) stored: &'a Value,
    pub(crate) default: &'a Value,
}

/// Makes the view of a field, with what the page offers for its values.
#[derive(Clone, Copy)]
pub(super) struct FieldViewer<'a> {
    pub(crate) visit: &'a VisitParts,
    pub(crate) choices: &'a [(String, String)],
    /// Whether the roles in the document are those of the tenant.
    pub(super) picks_roles: bool,
}

impl FieldViewer<'_> {
    pub(crate) fn view(self, field: &FormField, name: &str, values: ControlValues<'_>) -> FieldView {
        let (language, shown) = (self.visit.requester.language, values.shown);
        let bare = FieldView {
            name: name.to_owned(),
            label: field.text(language, ""),
            help: field.text(language, ".help"),
            pick: field.picked_kind().filter(|kind| self.picks_roles || *kind != NameKind::GroupOrRole),
            ..FieldView::default()
        };
        match &field.control {
            FormControl::Remove => FieldView { kind: "remove", ..bare },
            FormControl::Secret => FieldView {
                kind: if field.id == SECRET_WITH_LINES { "secret_lines" } else { "secret" },
                is_stored: *values.stored == true,
                kept: shown
                    .as_str()
                    .and_then(|secret| self.visit.seal_for_form(name, secret, KEPT_SECRET_LIFE)),
                ..bare
            },
            FormControl::PublicKeys => FieldView { kind: "keys", options: key_boxes(shown), ..bare },
            FormControl::Map { key, value } => {
                FieldView { kind: "rows", parts: self.rows(key, value, name, values), ..bare }
            }
            FormControl::Object(fields) => {
                let cell = |of: &FormField| {
                    let (shown, stored) = (&shown[&of.path], of.stored(values.stored));
                    self.view(
                        of,
                        &format!("{name}.{}", of.path),
                        ControlValues { shown, stored, default: &of.default },
                    )
                };
                // The fields come in alphabetical order, but the URL says what the row is about.
                let mut fields: Vec<&FormField> = fields.iter().collect();
                fields.sort_by_key(|of| of.path != "url");
                FieldView { kind: "cells", parts: fields.into_iter().map(cell).collect(), ..bare }
            }
            FormControl::Number { unit: Some(unit), .. } => duration(language, *unit, values, bare),
            FormControl::Time => FieldView { kind: "time", value: plain(shown), ..bare },
            _ => self.single(field, values, bare),
        }
    }

    fn single(self, field: &FormField, values: ControlValues<'_>, bare: FieldView) -> FieldView {
        let options = self.options(field, values);
        let kind = match field.control {
            FormControl::Switch => "switch",
            FormControl::Paragraph => "paragraph",
            FormControl::Color => "color",
            FormControl::Number { .. } => "number",
            FormControl::List if !options.is_empty() => "boxes",
            FormControl::List if bare.pick.is_some() => "picks",
            FormControl::List => "lines",
            _ if !options.is_empty() => "select",
            _ => "text",
        };
        let value = plain(values.shown);
        // An empty list is saved as such, and so has no default.
        let placeholder = if values.default.is_array() { String::new() } else { plain(values.default) };
        // An example with blanks may be an English sentence.
        let helps =
            value.is_empty() && placeholder.is_empty() && options.is_empty() && !field.example.contains(' ');
        let example = if helps { field.example.clone() } else { String::new() };
        FieldView { kind, example, value, placeholder, options, ..bare }
    }

    fn options(self, field: &FormField, values: ControlValues<'_>) -> Vec<FieldOption> {
        let language = self.visit.requester.language;
        let declared =
            |(value, text): &(String, String)| (value.clone(), texts::text(language, text).to_owned());
        let mut offered: Vec<_> = if self.choices.is_empty() {
            field.choices.iter().map(declared).collect()
        } else {
            self.choices.to_vec()
        };
        if offered.is_empty() {
            return Vec::new();
        }
        if !values.shown.is_array() && (field.default.is_null() || values.shown.is_null()) {
            let label = match offered.iter().find(|(value, _)| values.default == value) {
                Some((_, label)) => texts::fill(language, "console_form_inherited", &[("value", label)]),
                None => texts::text(language, "console_not_set").to_owned(),
            };
            offered.insert(0, (String::new(), label));
        }
        let chosen: Vec<&str> = texts_in(values.shown).chain(values.shown.as_str()).collect();
        // Otherwise saving would drop a value that the page does not offer.
        let others = chosen.iter().copied().filter(|one| offered.iter().all(|(value, _)| value != one));
        let others: Vec<_> = others.map(|one| (one.to_owned(), one.to_owned())).collect();
        let option = |(value, label): (String, String)| FieldOption {
            is_chosen: chosen.contains(&value.as_str()),
            value,
            label,
        };
        offered.into_iter().chain(others).map(option).collect()
    }

    /// A row for each entry, and an empty one.
    fn rows(
        self,
        key: &FormField,
        value: &FormField,
        name: &str,
        values: ControlValues<'_>,
    ) -> Vec<FieldView> {
        let default = &Value::Null;
        let empty = as_shown(value, default, default);
        let entries =
            values.shown.as_object().into_iter().flatten().map(|(key, shown)| (key.as_str(), shown));
        let mut rows = Vec::new();
        for (index, (entry, shown)) in entries.chain([("", &empty)]).enumerate() {
            let name = format!("{name}.{index}");
            let key = FieldView {
                name: format!("{name}.key"),
                kind: "text",
                label: key.text(self.visit.requester.language, ""),
                value: entry.to_owned(),
                pick: key.picked_kind(),
                ..FieldView::default()
            };
            let of_entry = ControlValues { shown, stored: &values.stored[entry], default };
            let parts = vec![key, self.view(value, &format!("{name}.value"), of_entry)];
            rows.push(FieldView { name, value: entry.to_owned(), parts, ..FieldView::default() });
        }
        rows
    }
}

impl FieldView {
    /// Its value in words.
    pub(crate) fn summary(&self, language: Language) -> String {
        let chosen =
            self.options.iter().filter(|option| option.is_chosen).map(|option| option.label.as_str());
        let chosen = chosen.collect::<Vec<_>>().join(", ");
        match self.kind {
            "switch" => texts::text(language, &format!("console_form_{}", self.value)).to_owned(),
            "select" | "boxes" | "keys" => chosen,
            "duration" if !self.value.is_empty() => format!("{} {chosen}", self.value),
            "rows" => {
                let filled = self.parts.iter().filter(|row| !row.value.is_empty());
                let entry = |row: &Self| {
                    row.parts.iter().map(|cell| cell.summary(language)).collect::<Vec<_>>().join(" → ")
                };
                filled.map(entry).collect::<Vec<_>>().join(", ")
            }
            _ => self.value.replace('\n', ", "),
        }
    }
}

fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(_) => texts_in(value).collect::<Vec<_>>().join("\n"),
        other => other.to_string(),
    }
}

/// The largest unit in which the duration is a whole number.
pub(super) fn best_unit(seconds: u64) -> (&'static str, u64) {
    UNITS.into_iter().rfind(|(_, unit)| seconds.is_multiple_of(*unit)).unwrap_or(UNITS[0])
}

fn duration(language: Language, stored_unit: u64, values: ControlValues<'_>, bare: FieldView) -> FieldView {
    let seconds = |value: &Value| value.as_u64()?.checked_mul(stored_unit);
    let unit_if_empty = stored_unit.max(EMPTY_DURATION_UNIT);
    let (_, chosen) = best_unit(seconds(values.shown).or(seconds(values.default)).unwrap_or(unit_if_empty));
    let count = |value: &Value| {
        seconds(value)
            .filter(|seconds| seconds.is_multiple_of(chosen))
            .map(|seconds| (seconds / chosen).to_string())
    };
    let option = |(name, unit): (&str, u64)| FieldOption {
        value: unit.to_string(),
        label: texts::text(language, &format!("console_form_{name}")).to_owned(),
        is_chosen: unit == chosen,
    };
    FieldView {
        kind: "duration",
        value: count(values.shown).unwrap_or_else(|| plain(values.shown)),
        placeholder: count(values.default).unwrap_or_default(),
        options: UNITS.into_iter().filter(|(_, unit)| *unit >= stored_unit).map(option).collect(),
        ..bare
    }
}

fn key_boxes(set: &Value) -> Vec<FieldOption> {
    let key_box = |key: &Value| {
        let kind = if key["use"] == JWT_SVID {
            "JWT-SVID"
        } else {
            serde_json::from_value::<ClientJwk>(key.clone()).ok()?.fitting_alg().as_str()
        };
        let label = format!("{kind} {}", key["kid"].as_str().unwrap_or_default());
        Some(FieldOption { value: key.to_string(), label, is_chosen: true })
    };
    set["keys"].as_array().into_iter().flatten().filter_map(key_box).collect()
}
