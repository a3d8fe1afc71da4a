//! Markdown that a forge and mdBook render alike. Each block ends with an empty line.

use serde_json::Value;

/// The anchor of a heading.
pub(super) fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|sign| sign.is_alphanumeric() || " -_".contains(*sign));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

/// Puts a backslash before these signs, except in code spans.
pub(super) fn escape(text: &str, signs: &str) -> String {
    let (mut escaped, mut is_code) = (String::new(), false);
    for sign in text.chars() {
        is_code ^= sign == '`';
        if !is_code && signs.contains(sign) {
            escaped.push('\\');
        }
        escaped.push(sign);
    }
    escaped
}

/// The description of a part of the OpenAPI document. It is Markdown already, but has no HTML.
pub(super) fn description(part: &Value) -> String {
    escape(part["description"].as_str().unwrap_or_default().trim(), "<")
}

/// A text without its quotes, or any other value as JSON.
pub(super) fn unquoted(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

pub(super) fn paragraph(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("{text}\n\n") }
}

pub(super) fn code_block(language: &str, code: &str) -> String {
    format!("```{language}\n{code}\n```\n\n")
}

/// Nothing if there are no rows.
pub(super) fn table<const N: usize>(head: [&str; N], rows: &[[String; N]]) -> String {
    if rows.is_empty() {
        return String::new();
    }
    let mut text = format!("| {} |\n|{}\n", head.join(" | "), "---|".repeat(N));
    for row in rows {
        let cells: Vec<String> = row.iter().map(|cell| on_one_line(cell).replace('|', "\\|")).collect();
        text.push_str(&format!("| {} |\n", cells.join(" | ")));
    }
    text.push('\n');
    text
}

fn on_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn signs_of_markdown_stay_text_in_a_table() {
    let row = ["`a|b`".to_owned(), escape("<b> and *\nbut `<b> *`", "<*")];
    assert_eq!(
        table(["A", "B"], &[row]),
        "| A | B |\n|---|---|\n| `a\\|b` | \\<b> and \\* but `<b> *` |\n\n"
    );
}
