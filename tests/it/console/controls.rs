//! What a browser sends for the visible controls of a document's form.

use super::VisitedPage;
use crate::harness::markup::{after, unescaped};

impl VisitedPage {
    pub(super) fn controls(&self) -> Vec<(String, String)> {
        let text = self.text();
        let form = text.split_once(" id=\"editor\"").and_then(|(_, rest)| rest.split("</form>").next());
        let (mut sent, mut select) = (Vec::<(String, String)>::new(), None);
        for (tag, content) in form.unwrap_or_default().split('<').filter_map(|part| part.split_once('>')) {
            let (name, value) = (after(tag, " name=\""), after(tag, " value=\"").unwrap_or_default());
            let is = |kind: &str| tag.contains(&format!("type=\"{kind}\""));
            let is_unchecked = (is("checkbox") || is("radio")) && !tag.contains(" checked");
            match tag.split(' ').next().unwrap() {
                "input" if !(is("hidden") || is("file") || is_unchecked) => {
                    sent.extend(name.zip(Some(value)));
                }
                "textarea" => sent.extend(name.zip(Some(unescaped(content).replace('\n', "\r\n")))),
                "select" => select = name,
                // The first option counts unless another one is selected.
                "option" if select.is_some() => sent.extend(select.take().zip(Some(value))),
                "option" if tag.ends_with(" selected") => sent.last_mut().unwrap().1 = value,
                _ => {}
            }
        }
        sent
    }
}
