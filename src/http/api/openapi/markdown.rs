//! Turns the Markdown of descriptions into HTML: paragraphs, lists, code and bold text.

use minijinja::HtmlEscape;

/// The text as HTML. HTML in the text is escaped.
pub(super) fn to_html(text: &str) -> String {
    let mut html = String::new();
    // Every second part is between two fences.
    for (place, part) in text.split("```").enumerate() {
        if place % 2 == 1 {
            let code = part.split_once('\n').map_or(part, |(_language, code)| code);
            html.push_str(&format!("<pre>{}</pre>", HtmlEscape(code.trim_end())));
            continue;
        }
        for block in part.split("\n\n").map(str::trim).filter(|block| !block.is_empty()) {
            match block.strip_prefix("- ") {
                Some(items) => {
                    let items = items.split("\n- ").map(|item| format!("<li>{}</li>", inline(item)));
                    html.push_str(&format!("<ul>{}</ul>", items.collect::<String>()));
                }
                None => html.push_str(&format!("<p>{}</p>", inline(block))),
            }
        }
    }
    html
}

/// One paragraph as HTML, without a tag around it.
pub(super) fn inline(text: &str) -> String {
    marked(text, "`", "code", |text| marked(text, "**", "strong", |text| HtmlEscape(text).to_string()))
}

/// Puts a tag around every part between two marks; `other` converts the parts outside.
fn marked(text: &str, mark: &str, tag: &str, other: impl Fn(&str) -> String) -> String {
    let parts = text.split(mark).enumerate().map(|(place, part)| match place % 2 {
        1 => format!("<{tag}>{}</{tag}>", HtmlEscape(part)),
        _ => other(part),
    });
    parts.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paragraphs_lists_and_code_become_html() {
        let text = "One `a<b>` and\n**two** < 3.\n\n- x\n- `y`\n  z\n\n```sh\ncurl \"$URL\"\n```\n";
        let expected = "<p>One <code>a&lt;b&gt;</code> and\n<strong>two</strong> &lt; 3.</p>\
                        <ul><li>x</li><li><code>y</code>\n  z</li></ul><pre>curl &quot;$URL&quot;</pre>";
        assert_eq!(to_html(text), expected);
    }
}
