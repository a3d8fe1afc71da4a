//! Assigns the errors of a refused form to its fields.

use hellojohn_api::FieldError;
use hellojohn_service::Error;
use hellojohn_texts::{self as texts, Language};
use serde::Serialize;
use serde_json::Value;

use super::field_view::best_unit;
use super::fields::{FormControl, FormField};
use crate::frame::api::ApiProblem;

/// An entry of a refusal's `errors`.
#[derive(Debug, Serialize)]
pub(super) struct LabelledError {
    #[serde(rename = "field")]
    path: String,
    code: String,
    message: String,
    /// The label of its field; empty if the form lacks that field.
    label: String,
    /// The API writes English.
    is_translated: bool,
}

impl LabelledError {
    /// `above` is the path of the document in errors. An error about that path is about the document's name.
    pub(super) fn all_of(problem: Option<&ApiProblem>, language: Language, above: &str) -> Vec<Self> {
        let unlabelled = |error: &FieldError| Self {
            path: error.field.to_string(),
            code: error.code.to_string(),
            message: error.message.to_string(),
            label: String::new(),
            is_translated: false,
        };
        let body = problem.and_then(|problem| problem.body.as_ref());
        let mut errors: Vec<_> = body.iter().flat_map(|body| &body.errors).map(unlabelled).collect();
        for error in &mut errors {
            if error.path.trim_start_matches(above) == "name" || error.path == above.trim_end_matches('.') {
                error.label = texts::text(language, "console_form_name").to_owned();
                error.reword(text_of_code(language, &error.code));
            }
        }
        errors
    }

    /// Words the error for this field, if it is about it.
    pub(super) fn assign(
        &mut self,
        language: Language,
        above: &str,
        field: &FormField,
        typed: &Value,
    ) -> bool {
        let below = self.path.strip_prefix(above).and_then(|path| path.strip_prefix(field.path.as_str()));
        let Some(below) = below.filter(|below| below.is_empty() || below.starts_with(['.', '['])) else {
            return false;
        };
        if matches!(field.control, FormControl::Remove) {
            return false;
        }
        let label = field.text(language, "");
        self.label = match field.control {
            FormControl::Map { .. } => below.strip_prefix('.'),
            _ => below.trim_matches(['[', ']']).parse::<usize>().ok().and_then(|index| typed[index].as_str()),
        }
        .map_or_else(|| label.to_owned(), |entry| format!("{label} ({entry})"));
        self.path.clone_from(&field.path);
        self.reword(self.translate(language, field, typed));
        true
    }

    fn reword(&mut self, message: String) {
        if !message.is_empty() {
            (self.message, self.is_translated) = (message, true);
        }
    }

    /// Empty where only the API's message has the cause.
    fn translate(&self, language: Language, field: &FormField, typed: &Value) -> String {
        let code = match field.control {
            FormControl::Number { least, most, unit }
                if !typed.is_null()
                    && typed.as_u64().is_none_or(|number| !(least..=most).contains(&number)) =>
            {
                let [least, most] = [least, most].map(|limit| with_unit(language, limit, unit));
                return texts::fill(
                    language,
                    "console_form_error_range",
                    &[("least", &least), ("most", &most)],
                );
            }
            FormControl::PublicKeys
                if typed["keys"].as_array().is_some_and(|keys| keys.contains(&Value::Null)) =>
            {
                "public_key"
            }
            FormControl::Text | FormControl::Paragraph if typed.is_null() && self.code == "required" => {
                "empty"
            }
            _ => self.code.as_str(),
        };
        text_of_code(language, code)
    }
}

impl ApiProblem {
    /// The refusal of a new document whose name another one has.
    pub(crate) fn name_taken() -> Self {
        Error::invalid_field("name", "name_taken", "is in use; choose another name").into()
    }
}

fn text_of_code(language: Language, code: &str) -> String {
    texts::text(language, &format!("console_form_error_{code}")).to_owned()
}

fn with_unit(language: Language, count: u64, stored_unit: Option<u64>) -> String {
    let Some(seconds) = stored_unit.map(|unit| count.saturating_mul(unit)) else { return count.to_string() };
    let (name, unit) = best_unit(seconds);
    let name = if seconds == unit { name.trim_end_matches('s') } else { name };
    format!("{} {}", seconds / unit, texts::text(language, &format!("console_form_{name}")))
}
