//! Lists of recipients, as mail programs copy them: `Ann Lee <ann@example.com>; "Roe, Bob" <bob@example.com>, cy@example.com`.

use std::collections::BTreeMap;
use std::fmt;

use super::pasted;

/// Stands for an `@` between quotes while a line is read. It is a noncharacter, which Unicode reserves for such use.
const QUOTED_AT: char = '\u{fdd0}';

/// One entry of such a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PastedRecipient {
    /// Not checked yet. A word that belongs to no name is here too, so that a mistyped email address is noticed.
    pub email: String,
    name: String,
}

impl PastedRecipient {
    /// The given name and the family name. `Lee, Ann` has the family name first. Else the first word is the given name.
    pub fn split_name(&self) -> [Option<String>; 2] {
        let name = self.name.as_str();
        let reversed = name.split_once(',').map(|(family, given)| (given, family));
        let (given, family) = reversed.or_else(|| name.split_once(' ')).unwrap_or((name, ""));
        [given, family].map(|part| Some(part.trim().to_owned()).filter(|part| !part.is_empty()))
    }
}

/// [`parse_recipients`] reads it back.
impl fmt::Display for PastedRecipient {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { email, name } = self;
        if name.is_empty() {
            out.write_str(email)
        } else if name.contains([',', ';', '<']) {
            write!(out, "\"{name}\" <{email}>")
        } else {
            write!(out, "{name} <{email}>")
        }
    }
}

/// The recipients by email address, each once. Lines, commas, semicolons and blanks separate them.
pub fn parse_recipients(list: &str) -> Vec<PastedRecipient> {
    let mut names = RecipientNames::default();
    for line in list.lines() {
        names.read_line(line);
    }
    names.0.into_iter().map(|(email, name)| PastedRecipient { email, name }).collect()
}

/// The name of each email address so far.
#[derive(Default)]
struct RecipientNames(BTreeMap<String, String>);

impl RecipientNames {
    fn read_line(&mut self, line: &str) {
        let (mut characters, mut text, mut is_quoted) = (line.chars(), String::new(), false);
        while let Some(character) = characters.next() {
            match character {
                '"' => is_quoted = !is_quoted,
                '\\' if is_quoted => {
                    text.extend(characters.next().filter(|next| !matches!(next, '"' | '\\')));
                }
                // An email address in a quoted name is no recipient.
                '@' if is_quoted => text.push(QUOTED_AT),
                '<' if !is_quoted => {
                    let email: String = characters.by_ref().take_while(|next| *next != '>').collect();
                    self.add_named(&std::mem::take(&mut text), &email);
                }
                // Outlook does not quote `Lee, Ann`.
                ',' if !text.trim().is_empty() && !text.contains(['@', '.', ',']) => text.push(','),
                ',' | ';' if !is_quoted => self.add_words(&std::mem::take(&mut text)),
                _ => text.push(character),
            }
        }
        self.add_words(&text);
    }

    fn add_words(&mut self, text: &str) {
        for word in text.split(',').flat_map(str::split_whitespace) {
            self.add(&word.replace(QUOTED_AT, "@"), "");
        }
    }

    /// `before` can begin with email addresses that only blanks separate. Its last word always belongs to the name.
    fn add_named(&mut self, before: &str, email: &str) {
        let words: Vec<&str> = before.split_whitespace().collect();
        let others = words.iter().take(words.len().saturating_sub(1)).take_while(|word| word.contains('@'));
        let (others, name) = words.split_at(others.count());
        self.add_words(&others.join(" "));
        let name = name.join(" ");
        // Mail programs repeat the email address when they know no name.
        let name = if name.contains(['@', QUOTED_AT]) { "" } else { name.as_str() };
        self.add(email, name.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')).unwrap_or(name));
    }

    fn add(&mut self, email: &str, name: &str) {
        let email = pasted::trim(email);
        let known = self.0.entry(email.strip_prefix("mailto:").unwrap_or(email).to_owned()).or_default();
        if known.is_empty() {
            known.push_str(pasted::trim(name));
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn read(list: &str) -> String {
        parse_recipients(list).iter().map(ToString::to_string).collect::<Vec<_>>().join(" | ")
    }

    #[test]
    fn lists_are_read_as_mail_programs_copy_them() {
        for (list, recipients) in [
            (
                "b@x.example, a@x.example;c@x.example\r\na@x.example d@x.example,",
                "a@x.example | b@x.example | c@x.example | d@x.example",
            ),
            (
                r#"Ann Lee <a@x.example>, "Roe, Bob" <b@x.example>"#,
                r#"Ann Lee <a@x.example> | "Roe, Bob" <b@x.example>"#,
            ),
            (
                "Lee, Ann <a@x.example>; 'Bob' <mailto:b@x.example>;",
                r#""Lee, Ann" <a@x.example> | Bob <b@x.example>"#,
            ),
            (
                "a@x.example 山田\u{3000}太郎<b@x.example> <c@x.example>",
                "a@x.example | 山田 太郎 <b@x.example> | c@x.example",
            ),
            (
                r#"old@x.example <a@x.example>, "z@x.example via List" <b@x.example>"#,
                "a@x.example | b@x.example",
            ),
            (r#""a@x.example","b@x.example""#, "a@x.example | b@x.example"),
            (r#""Ann \"Al\" Lee" <a@x.example>"#, "Ann Al Lee <a@x.example>"),
            // The caller refuses the words that are no email address.
            ("bob.x.example, Ann <a@x.example> oops", "Ann <a@x.example> | bob.x.example | oops"),
            ("oops, a@x.example", "a@x.example | oops"),
        ] {
            assert_eq!(read(list), recipients, "{list}");
        }
    }

    #[test]
    fn a_name_is_split_at_its_comma_or_first_blank() {
        for (name, parts) in [
            ("Jan van der Berg", [Some("Jan"), Some("van der Berg")]),
            ("van der Berg, Jan", [Some("Jan"), Some("van der Berg")]),
            ("山田太郎", [Some("山田太郎"), None]),
            ("", [None, None]),
        ] {
            let recipients = parse_recipients(&format!("{name} <a@x.example>"));
            assert_eq!(recipients[0].split_name(), parts.map(|part| part.map(str::to_owned)), "{name}");
        }
    }

    proptest! {
        #[test]
        fn a_recipient_reads_back(name in "[a-zé.,;<]{1,6}( [a-z.,]{1,6}){0,2}") {
            let recipient = PastedRecipient { email: "a@x.example".to_owned(), name };
            prop_assert_eq!(parse_recipients(&recipient.to_string()), [recipient]);
        }

        #[test]
        fn no_name_has_an_email_address(list in "[a@.,; \"'<>\\\\\n]{0,24}") {
            prop_assert!(parse_recipients(&list).iter().all(|recipient| !recipient.name.contains(['@', QUOTED_AT])));
        }
    }
}
