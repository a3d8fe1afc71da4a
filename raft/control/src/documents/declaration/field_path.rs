//! Paths into the JSON of documents and their patches, which the compiler checks.

use std::collections::BTreeMap;
use std::marker::PhantomData;

use serde_json::{Map, Value};

use crate::documents::SourceMap;

/// The [`FieldPath`] of a field, by its names in Rust: `field!(Tenant.settings.webhooks[name].url)`.
#[macro_export]
macro_rules! field {
    ($document:ident $(. $name:ident $([$key:expr])*)+) => {
        $crate::documents::TypedPath::<$document>::default()
            $(.field(stringify!($name), |object| &object.$name) $(.entry($key))*)+
            .finish()
    };
}

/// An object whose fields a path can name.
pub trait HasFields {
    type Fields;
    /// The spelling of its fields in JSON: `snake_case` or `camelCase`.
    const CASE: &'static str;
}

impl<T: HasFields> HasFields for Option<T> {
    type Fields = T::Fields;
    const CASE: &'static str = T::CASE;
}

/// A path that [`field!`] is building. It leads to a `T`.
#[derive(Debug)]
pub struct TypedPath<T>(FieldPath, PhantomData<T>);

impl<T> Default for TypedPath<T> {
    fn default() -> Self {
        Self(FieldPath(Vec::new()), PhantomData)
    }
}

impl<T> TypedPath<T> {
    pub fn finish(self) -> FieldPath {
        self.0
    }
}

impl<T: HasFields> TypedPath<T> {
    pub fn field<U>(mut self, name: &str, _proof: fn(&T::Fields) -> &U) -> TypedPath<U> {
        self.0.0.push(spell(name, T::CASE));
        TypedPath(self.0, PhantomData)
    }
}

impl<K, V> TypedPath<BTreeMap<K, V>> {
    pub fn entry(mut self, key: &str) -> TypedPath<V> {
        self.0.0.push(key.to_owned());
        TypedPath(self.0, PhantomData)
    }
}

impl<V> TypedPath<SourceMap<V>> {
    pub fn entry(mut self, key: &str) -> TypedPath<V> {
        self.0.0.push(key.to_owned());
        TypedPath(self.0, PhantomData)
    }
}

fn spell(name: &str, case: &str) -> String {
    let mut spelled = String::new();
    for letter in name.chars() {
        if case == "camelCase" && spelled.ends_with('_') {
            spelled.pop();
            spelled.push(letter.to_ascii_uppercase());
        } else {
            spelled.push(letter);
        }
    }
    spelled
}

/// Where a field is in the JSON of a document or of its merge patch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FieldPath(Vec<String>);

impl FieldPath {
    /// The field's value, or `null` if it is missing.
    pub fn of<'a>(&self, document: &'a Value) -> &'a Value {
        self.0.iter().fold(document, |value, name| &value[name])
    }

    /// Whether a response shows this secret as set.
    pub fn is_set_in(&self, document: &Value) -> bool {
        let parent = self.0.iter().rev().skip(1).rev().fold(document, |value, name| &value[name]);
        parent[format!("{}Set", self.name())] == true
    }

    /// Sets the field, and creates the objects around it.
    pub fn set(&self, patch: &mut Value, value: Value) {
        *self.0.iter().fold(patch, |parent, name| {
            if !parent.is_object() {
                *parent = Value::Object(Map::new());
            }
            &mut parent[name]
        }) = value;
    }

    /// A merge patch that sets only this field.
    pub fn patch(&self, value: Value) -> Value {
        let mut patch = Value::Null;
        self.set(&mut patch, value);
        patch
    }

    /// The last name of the path.
    pub fn name(&self) -> &str {
        self.0.last().map_or("", String::as_str)
    }

    /// The path as errors and forms have it: `settings.smtp.host`.
    pub fn dotted(&self) -> String {
        self.0.join(".")
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::documents::{Client, Tenant};

    #[test]
    fn each_name_has_the_spelling_of_its_object() {
        let path = field!(Tenant.settings.social_providers["my_corp"].client_id);
        let patch = path.patch(json!("web"));
        assert_eq!(patch, json!({"settings": {"socialProviders": {"my_corp": {"clientId": "web"}}}}));
        assert_eq!(path.of(&patch), "web");
        assert_eq!(field!(Client.redirect_uris).dotted(), "redirect_uris");
    }

    #[test]
    fn a_secret_is_set_if_its_mark_says_so() {
        let dsn = field!(Tenant.settings.user_store.dsn);
        assert!(dsn.is_set_in(&json!({"settings": {"userStore": {"dsnSet": true}}})));
        assert!(!dsn.is_set_in(&json!({"settings": 7})));
    }
}
