//! The attributes of users and groups (RFC 7643 §4). What a client sends is cut to them, and all others are dropped
//! unless the source maps them (`mapping`).

use serde_json::{Value, json};

use super::{ScimFault, ScimObject, ScimResult};

pub const ENTERPRISE: &str = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User";
/// Longest text, in bytes. Names and external ids are keys of an index.
const MAX_TEXT: usize = 1024;

/// The kinds of resources.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScimKind {
    User,
    Group,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ScimAttribute {
    pub name: &'static str,
    pub shape: ScimShape,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScimShape {
    Text,
    Boolean,
    /// A URI of this kind of resource.
    Reference(&'static str),
    Object(&'static [ScimAttribute]),
    /// Several objects.
    List(&'static [ScimAttribute]),
}

const fn of(name: &'static str, shape: ScimShape) -> ScimAttribute {
    ScimAttribute { name, shape }
}

const fn text(name: &'static str) -> ScimAttribute {
    of(name, ScimShape::Text)
}

const PRIMARY: ScimAttribute = of("primary", ScimShape::Boolean);
const VALUES: ScimShape = ScimShape::List(&[text("value"), text("display"), text("type"), PRIMARY]);
const USER_REFERENCE: &[ScimAttribute] = &[text("value"), of("$ref", ScimShape::Reference("User"))];
const NAME: &[ScimAttribute] = &[
    text("formatted"),
    text("familyName"),
    text("givenName"),
    text("middleName"),
    text("honorificPrefix"),
    text("honorificSuffix"),
];
const ADDRESS: &[ScimAttribute] = &[
    text("formatted"),
    text("streetAddress"),
    text("locality"),
    text("region"),
    text("postalCode"),
    text("country"),
    text("type"),
    PRIMARY,
];
/// The extension is stored as one more object.
pub const EMPLOYMENT: &[ScimAttribute] = &[
    text("employeeNumber"),
    text("costCenter"),
    text("organization"),
    text("division"),
    text("department"),
    of("manager", ScimShape::Object(USER_REFERENCE)),
];
const USER: &[ScimAttribute] = &[
    text("userName"),
    text("externalId"),
    of("name", ScimShape::Object(NAME)),
    text("displayName"),
    text("nickName"),
    of("profileUrl", ScimShape::Reference("external")),
    text("title"),
    text("userType"),
    text("preferredLanguage"),
    text("locale"),
    text("timezone"),
    of("active", ScimShape::Boolean),
    of("emails", VALUES),
    of("phoneNumbers", VALUES),
    of("addresses", ScimShape::List(ADDRESS)),
    of("entitlements", VALUES),
    of("roles", VALUES),
    of(ENTERPRISE, ScimShape::Object(EMPLOYMENT)),
];
const GROUP: &[ScimAttribute] =
    &[text("displayName"), text("externalId"), of("members", ScimShape::List(USER_REFERENCE))];

impl ScimKind {
    pub const ALL: [Self; 2] = [Self::User, Self::Group];

    pub const fn name(self) -> &'static str {
        match self {
            Self::User => "User",
            Self::Group => "Group",
        }
    }

    /// The URN of its schema.
    pub fn schema(self) -> String {
        format!("urn:ietf:params:scim:schemas:core:2.0:{}", self.name())
    }

    pub const fn attributes(self) -> &'static [ScimAttribute] {
        match self {
            Self::User => USER,
            Self::Group => GROUP,
        }
    }

    /// The one attribute that it must have.
    pub const fn naming_attribute(self) -> &'static str {
        match self {
            Self::User => "userName",
            Self::Group => "displayName",
        }
    }

    /// The attributes in what a client has sent as a whole resource.
    pub fn read(self, sent: &Value) -> ScimResult<ScimObject> {
        if !sent.is_object() {
            return Err(ScimFault::new("invalidSyntax", "the body must be a JSON object"));
        }
        match of(self.name(), ScimShape::Object(self.attributes())).read(sent)? {
            Some(Value::Object(object)) if object.contains_key(self.naming_attribute()) => Ok(object),
            _ => Err(ScimFault::new("invalidValue", format!("{} is required", self.naming_attribute()))),
        }
    }
}

/// The attribute with this name.
pub fn find(attributes: &'static [ScimAttribute], name: &str) -> Option<&'static ScimAttribute> {
    attributes.iter().find(|attribute| attribute.name.eq_ignore_ascii_case(name))
}

impl ScimAttribute {
    /// The attributes of its objects.
    pub const fn parts(&self) -> &'static [Self] {
        match self.shape {
            ScimShape::Object(parts) | ScimShape::List(parts) => parts,
            ScimShape::Text | ScimShape::Boolean | ScimShape::Reference(_) => &[],
        }
    }

    /// The value in its proper form; `None` for one that is empty (RFC 7643 §2.5).
    pub fn read(&self, sent: &Value) -> ScimResult<Option<Value>> {
        let invalid =
            |what: &str| Err(ScimFault::new("invalidValue", format!("{} must be {what}", self.name)));
        Ok(match (self.shape, sent) {
            (_, Value::Null) => None,
            (_, Value::String(text)) if text.trim().is_empty() => None,
            (ScimShape::List(parts), sent) => {
                let items = sent.as_array().map_or(std::slice::from_ref(sent), Vec::as_slice);
                let read = |item| of(self.name, ScimShape::Object(parts)).read(item).transpose();
                Some(items.iter().filter_map(read).collect::<ScimResult<Vec<_>>>()?)
                    .filter(|items| !items.is_empty())
                    .map(Value::Array)
            }
            // Entra ID puts single values into lists, and sends a manager as an id and booleans as text.
            (_, Value::Array(items)) if items.len() <= 1 => {
                return self.read(items.first().unwrap_or(&Value::Null));
            }
            (ScimShape::Object(parts), Value::String(id)) if find(parts, "value").is_some() => {
                return self.read(&json!({"value": id}));
            }
            (ScimShape::Boolean, Value::String(text)) => match text.to_ascii_lowercase().parse() {
                Ok(flag) => Some(Value::Bool(flag)),
                Err(_) => return invalid("true or false"),
            },
            (ScimShape::Boolean, Value::Bool(_)) => Some(sent.clone()),
            (ScimShape::Boolean, _) => return invalid("true or false"),
            (ScimShape::Object(parts), Value::Object(members)) => {
                let mut object = ScimObject::new();
                for (part, value) in
                    members.iter().filter_map(|(name, value)| Some((find(parts, name)?, value)))
                {
                    object.extend(part.read(value)?.map(|value| (part.name.to_owned(), value)));
                }
                Some(object).filter(|object| !object.is_empty()).map(Value::Object)
            }
            (ScimShape::Object(_), _) => return invalid("an object"),
            (_, Value::String(text)) if text.len() <= MAX_TEXT && !text.contains('\0') => Some(sent.clone()),
            (_, Value::Number(number)) => Some(number.to_string().into()),
            (_, _) => return invalid("a text of at most 1024 bytes"),
        })
    }

    /// Its definition (RFC 7643 §7).
    pub fn describe(&self, is_name: bool) -> Value {
        let kind = match self.shape {
            ScimShape::Text => "string",
            ScimShape::Boolean => "boolean",
            ScimShape::Reference(_) => "reference",
            ScimShape::Object(_) | ScimShape::List(_) => "complex",
        };
        let mut definition = json!({
            "name": self.name,
            "type": kind,
            "multiValued": matches!(self.shape, ScimShape::List(_)),
            "required": is_name,
            "caseExact": false,
            "mutability": "readWrite",
            "returned": "default",
            "uniqueness": if self.name == "userName" { "server" } else { "none" },
        });
        if let ScimShape::Reference(kind) = self.shape {
            definition["referenceTypes"] = json!([kind]);
        }
        if !self.parts().is_empty() {
            definition["subAttributes"] = self.parts().iter().map(|part| part.describe(false)).collect();
        }
        definition
    }
}
