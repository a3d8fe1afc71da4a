//! Reads XML within limits, and escapes what is written into it.

use std::fmt::Write as _;

use bergshamra_xml::uppsala::Parser;
use bergshamra_xml::{Document, NodeId};
use hellojohn_control::{Timestamp, limits};
use hellojohn_domain::saml::NameId;
use hellojohn_domain::values::any_base64;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::{ASSERTION, SamlError, SamlResult, require};

/// Deepest nesting. An encrypted assertion has about ten levels.
const MAX_DEPTH: u32 = 32;
/// Most tags. A thousand groups take two thousand.
const MAX_TAGS: usize = 20_000;
/// Every element holds a copy of its namespace, and canonical XML copies all that are in scope. These bound that work: the
/// bytes of a declaration, and the declarations in scope at an element.
const MAX_DECLARATION: usize = 256;
const MAX_IN_SCOPE: usize = 48;
/// Most attributes of a tag, with its declarations. The parser compares each with all others.
const MAX_ATTRIBUTES: usize = 64;

/// A document without a DTD.
#[derive(Debug)]
pub(super) struct Xml {
    document: Document<'static>,
    root: NodeId,
}

/// An element.
#[derive(Debug, Clone, Copy)]
pub(super) struct XmlNode<'a> {
    pub(super) document: &'a Document<'static>,
    pub(super) id: NodeId,
}

impl Xml {
    pub(super) fn parse(text: &str) -> SamlResult<Self> {
        require(text.len() <= limits::FILE, "the XML is longer than 256 KiB")?;
        require(text.matches('<').count() <= MAX_TAGS, "the XML has too many elements")?;
        // No attribute can hold a `<`, so a tag lies between two of them.
        let has_few_attributes = |tag: &str| {
            tag.split('=').skip(1).filter(|value| value.trim_start().starts_with(['"', '\''])).count()
                <= MAX_ATTRIBUTES
        };
        require(text.split('<').all(has_few_attributes), "a tag of the XML has more than 64 attributes")?;
        let is_short = |(at, _): (usize, &str)| {
            let mut declaration = text.as_bytes().iter().skip(at).take(MAX_DECLARATION);
            let quote = declaration.find(|byte| matches!(byte, b'"' | b'\''));
            quote.is_some_and(|quote| declaration.any(|byte| byte == quote))
        };
        require(text.match_indices("xmlns").all(is_short), "a namespace of the XML is too long")?;
        let parser = Parser::new().with_forbid_dtd(true).with_max_depth(MAX_DEPTH);
        let parsed = parser.parse(text.trim_start_matches('\u{feff}').trim_start());
        let document = parsed
            .map_err(|error| SamlError::new(format!("it is not XML without a DTD: {error}")))?
            .into_static();
        let root = document.document_element().ok_or_else(|| SamlError::new("the XML is empty"))?;
        let mut open = vec![(root, 0)];
        while let Some((id, around)) = open.pop() {
            let in_scope =
                around + document.element(id).map_or(0, |element| element.namespace_declarations.len());
            require(in_scope <= MAX_IN_SCOPE, "the XML declares too many namespaces")?;
            open.extend(document.children(id).into_iter().map(|child| (child, in_scope)));
        }
        Ok(Self { document, root })
    }

    pub(super) fn root(&self) -> XmlNode<'_> {
        XmlNode { document: &self.document, id: self.root }
    }
}

impl<'a> XmlNode<'a> {
    /// Its local name.
    pub(super) fn name(self) -> &'a str {
        self.document.element(self.id).map_or("", |element| &element.name.local_name)
    }

    pub(super) fn is(self, namespace: &str, name: &str) -> bool {
        let element = self.document.element(self.id);
        element.is_some_and(|element| element.name.namespace_uri.as_deref() == Some(namespace))
            && self.name() == name
    }

    /// The children with this name.
    pub(super) fn all(self, namespace: &'a str, name: &'a str) -> impl Iterator<Item = Self> {
        let children = self.document.children(self.id).into_iter().map(move |id| Self { id, ..self });
        children.filter(move |child| child.is(namespace, name))
    }

    /// The elements with this name, at any depth.
    pub(super) fn below(self, namespace: &'a str, name: &'a str) -> impl Iterator<Item = Self> {
        let descendants = self.document.descendants(self.id).into_iter().map(move |id| Self { id, ..self });
        descendants.filter(move |node| node.is(namespace, name))
    }

    /// The child with this name, of which there may be one.
    pub(super) fn optional(self, namespace: &'a str, name: &'a str) -> SamlResult<Option<Self>> {
        let mut found = self.all(namespace, name);
        let first = found.next();
        require(found.next().is_none(), &format!("{} has more than one {name}", self.name())).map(|()| first)
    }

    pub(super) fn one(self, namespace: &'a str, name: &'a str) -> SamlResult<Self> {
        self.optional(namespace, name)?
            .ok_or_else(|| SamlError::new(format!("{} has no {name}", self.name())))
    }

    /// An attribute without a namespace.
    pub(super) fn attribute(self, name: &str) -> Option<&'a str> {
        let mut attributes = self.document.element(self.id)?.attributes.iter();
        attributes
            .find(|found| found.name.prefix.is_none() && found.name.local_name == name)
            .map(|found| found.value.as_ref())
    }

    pub(super) fn is_set(self, name: &str) -> bool {
        matches!(self.attribute(name), Some("true" | "1"))
    }

    /// An attribute that is a time. SAML's times are in UTC, also without a zone (Core §1.3.3).
    pub(super) fn time(self, name: &str) -> SamlResult<Option<Timestamp>> {
        let parse = |text: &str| {
            let time = OffsetDateTime::parse(text, &Rfc3339)
                .or_else(|_| OffsetDateTime::parse(&format!("{text}Z"), &Rfc3339));
            time.map(|time| Timestamp::from_secs(time.unix_timestamp()))
                .map_err(|_| SamlError::new(format!("{name} is no time")))
        };
        self.attribute(name).map(parse).transpose()
    }

    /// All of its text. A comment cuts nothing off.
    pub(super) fn text(self) -> String {
        self.document.text_content_deep(self.id).trim().to_owned()
    }

    pub(super) fn base64(self) -> SamlResult<Vec<u8>> {
        any_base64::decode(&self.text())
            .ok_or_else(|| SamlError::new(format!("{} is not Base64", self.name())))
    }

    /// Its child `NameID`.
    pub(super) fn name_id(self) -> SamlResult<NameId> {
        let node = self.one(ASSERTION, "NameID")?;
        let of_name = |name: &str| Some((name.to_owned(), node.attribute(name)?.to_owned()));
        let attributes: Vec<_> =
            ["Format", "NameQualifier", "SPNameQualifier"].into_iter().filter_map(of_name).collect();
        let value = node.text();
        let length = value.len() + attributes.iter().map(|(_, value)| value.len()).sum::<usize>();
        require(!value.is_empty() && length <= 1536, "NameID is empty or too long")?;
        Ok(NameId { value, attributes })
    }

    /// The declarations of the namespaces that are in scope here, as attributes.
    pub(super) fn namespaces(self) -> String {
        let (mut declared, mut at) = (std::collections::BTreeMap::new(), Some(self.id));
        while let Some(element) = at.and_then(|id| self.document.element(id)) {
            for (prefix, uri) in &element.namespace_declarations {
                declared
                    .entry(if prefix.is_empty() { "xmlns".to_owned() } else { format!("xmlns:{prefix}") })
                    .or_insert(uri.as_ref());
            }
            at = at.and_then(|id| self.document.parent(id));
        }
        attributes(declared.iter().map(|(name, uri)| (name.as_str(), *uri)))
    }
}

/// The text is decoded already, so the encoding that its declaration names does not count.
pub(super) fn without_declaration(text: &str) -> &str {
    text.strip_prefix("<?xml").and_then(|rest| rest.split_once("?>")).map_or(text, |(_, rest)| rest)
}

/// Text for an element or an attribute. Characters that XML does not have are left out.
pub(super) fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' | '<' | '>' | '"' | '\t' | '\n' | '\r' | '\u{85}' | '\u{2028}' => {
                write!(out, "&#{};", u32::from(c)).unwrap_or_default();
            }
            ..' ' | '\u{fffe}' | '\u{ffff}' => {}
            c => out.push(c),
        }
    }
    out
}

/// Each with a blank before it.
pub(super) fn attributes<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    pairs.into_iter().map(|(name, value)| format!(r#" {name}="{}""#, escaped(value))).collect()
}

pub(super) fn instant(at: Timestamp) -> String {
    Timestamp::from_secs(at.secs()).to_string()
}

pub(super) fn name_id(NameId { value, attributes: own }: &NameId) -> String {
    let own = attributes(own.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    format!("<saml:NameID{own}>{}</saml:NameID>", escaped(value))
}
