//! The realm's declarative user profile, as `settings.attributes`.

use hellojohn_control::documents::{
    AttributeAccess, AttributeKind, UserAttribute, is_attribute_name, is_identifying_attribute,
    is_never_writable_attribute,
};
use hellojohn_control::limits;
use serde_json::{Value, json};

use super::RealmConversion;
use super::clients::mappers::ValueShape;
use super::export::{compact, entries, is_on, label, list, positive, text, texts};

const PROVIDER: &str = "org.keycloak.userprofile.UserProfileProvider";
/// Fields of every account.
const USER_FIELDS: [&str; 5] = ["username", "email", "firstName", "lastName", "locale"];
/// Validators that those fields have in every realm.
const USUAL_VALIDATORS: [&str; 5] = [
    "length",
    "email",
    "username-prohibited-characters",
    "up-username-not-idn-homograph",
    "person-name-prohibited-characters",
];
/// Groups and annotations only arrange forms. Users never edit an undeclared attribute here, whatever the policy was.
const PROFILE_FIELDS: &str = "attributes, groups, unmanagedAttributePolicy";
const ATTRIBUTE_FIELDS: &str =
    "name, displayName, multivalued, permissions, required, selector, validations, group, annotations";

/// The profile is JSON inside a string. Null if the realm has none that can be read.
pub(super) fn read_user_profile(realm: &Value) -> Value {
    let config = &realm["components"][PROVIDER][0]["config"];
    serde_json::from_str(text(&config["kc.user.profile.config"])).unwrap_or_default()
}

/// Whether an attribute of this name can be declared or mapped, and cannot change who its user is to an application.
pub(super) fn is_free_attribute_name(name: &str) -> bool {
    is_attribute_name(name) && !is_identifying_attribute(name)
}

impl<'a> RealmConversion<'a> {
    /// Call it after the OpenID Connect clients, because a claim decides the type of its attribute.
    pub(super) fn convert_user_profile(&mut self, profile: &'a Value) {
        let realm = self.realm;
        if profile.is_null() && entries(&realm["components"][PROVIDER][0]["config"]).next().is_some() {
            self.note(
                "realm",
                "The user profile is left out, because it cannot be read.",
                "Set settings.attributes.",
            );
        }
        // Up to Keycloak 23, a realm could switch its profile off.
        if text(&realm["attributes"]["userProfileEnabled"]) != "false" {
            self.note_unread("the user profile", "", profile, &[PROFILE_FIELDS]);
            for attribute in list(&profile["attributes"]) {
                self.convert_profile_attribute(attribute);
            }
        }
        // A source has only texts. The declaration gives them the type of their claim.
        for name in self.source_attributes.clone() {
            if self.attributes.contains_key(name) && self.settings["attributes"][name].is_null() {
                self.declare_attribute(name, &Value::Null);
            }
        }
    }

    fn convert_profile_attribute(&mut self, attribute: &'a Value) {
        let name = text(&attribute["name"]);
        self.note_unread("the user profile", &format!("{name}: "), attribute, &[ATTRIBUTE_FIELDS]);
        if USER_FIELDS.contains(&name) || self.profile_attributes.get(name) == Some(&"picture") {
            let has_own_rule =
                entries(&attribute["validations"]).any(|(rule, _)| !USUAL_VALIDATORS.contains(&rule));
            if has_own_rule || (name != "username" && access_of(attribute) != AttributeAccess::Write) {
                self.note(
                    name,
                    "The user profile's permissions and validators for the account's own fields are left out.",
                    "Base no right on a field that users can change on their account page.",
                );
            }
            return;
        }
        let is_writable = self.declare_attribute(name, attribute) == Some(AttributeAccess::Write);
        let was_asked = is_required(attribute) && allows_user(attribute, "edit");
        if was_asked && !is_writable && self.settings["selfRegistration"] == true {
            self.settings["selfRegistration"] = json!(false);
            self.note(
                name,
                "Registration is closed, because it cannot ask for required attributes.",
                "Let users write them in settings.attributes, and set selfRegistration.",
            );
        }
    }

    /// Returns what users may do with the attribute, if it is declared now.
    fn declare_attribute(&mut self, name: &'a str, attribute: &Value) -> Option<AttributeAccess> {
        if !is_free_attribute_name(name) {
            self.note(
                name,
                "Attributes are not declared, because their name is invalid, or applications identify users by it.",
                "Declare them under another name in settings.attributes.",
            );
            return None;
        }
        // The scope `profile` has the values of `middleName` under the name of its claim.
        let (stored, shape) = match self.profile_attributes.get(name).copied() {
            Some(claim) if !self.attributes.contains_key(name) => (claim, ValueShape::TEXT),
            _ => (name, self.keep_values(name, attribute)),
        };
        let Some(declared) = fitting_declaration(self.realm, name, shape, attribute) else {
            self.note(
                name,
                "Attributes keep their values but are not declared, because a value or a claim does not fit.",
                "Correct the users' values, and add the attribute to settings.attributes.",
            );
            return None;
        };
        let mut access = access_of(attribute);
        let is_guarded = is_never_writable_attribute(name) || self.source_attributes.contains(name);
        if access == AttributeAccess::Write && (is_guarded || loses_validator(attribute, &declared)) {
            access = AttributeAccess::Read;
            self.note(
                name,
                "Users can only read attributes that have a validator without an equivalent, that a source fills, \
                 or that identify them.",
                "Set user to write in settings.attributes if any value is acceptable.",
            );
        }
        let document = compact(json!({
            "kind": declared.kind,
            "label": label(&attribute["displayName"]),
            "choices": declared.choices,
            "required": (access == AttributeAccess::Write && is_required(attribute)).then_some(true),
            "user": access,
        }));
        if !self.accepts_settings(name, &json!({"attributes": {stored: document}})) {
            return None;
        }
        if entries(&self.settings["attributes"]).count() >= limits::LIST {
            self.note(
                name,
                "Attributes beyond the first 100 are not declared.",
                "Choose them in settings.attributes.",
            );
            return None;
        }
        self.settings["attributes"][stored] = document;
        Some(access)
    }

    /// Lets the users' values come along. Without a claim, they get a shape that loses none of them.
    pub(super) fn keep_values(&mut self, name: &'a str, attribute: &Value) -> ValueShape<'a> {
        let realm = self.realm;
        *self.attributes.entry(name).or_insert_with(|| {
            let is_number =
                |values: &Value| text(values).parse::<i64>().is_ok_and(|n| n.to_string() == text(values));
            if is_on(&attribute["multivalued"]) || values_of(realm, name).any(|values| !values[1].is_null()) {
                ValueShape::LIST
            } else if !attribute["validations"]["integer"].is_null() && values_of(realm, name).all(is_number)
            {
                ValueShape::INTEGER
            } else {
                ValueShape::TEXT
            }
        })
    }
}

fn values_of<'v>(realm: &'v Value, name: &'v str) -> impl Iterator<Item = &'v Value> {
    list(&realm["users"]).map(move |user| &user["attributes"][name]).filter(|values| !values.is_null())
}

/// The kind and the choices. `None` if a node would refuse or change the value of a user.
fn fitting_declaration(
    realm: &Value,
    name: &str,
    shape: ValueShape<'_>,
    attribute: &Value,
) -> Option<UserAttribute> {
    let kind = shape.attribute_kind()?;
    let has_choices = matches!(kind, AttributeKind::Text | AttributeKind::List);
    let options = texts(&attribute["validations"]["options"]["options"]);
    let choices = options.filter(|option| has_choices && !option.is_empty()).map(str::to_owned).collect();
    let declared = UserAttribute { kind, choices, ..UserAttribute::default() };
    let fits = values_of(realm, name).filter_map(|values| shape.convert(values)).all(|value| {
        declared.convert(&value).is_ok_and(|stored| stored.is_none_or(|stored| stored == value))
    });
    fits.then_some(declared)
}

fn allows_user(attribute: &Value, action: &str) -> bool {
    texts(&attribute["permissions"][action]).any(|role| role == "user")
}

fn access_of(attribute: &Value) -> AttributeAccess {
    // Such an attribute exists only in the logins that request one of these scopes.
    if list(&attribute["selector"]["scopes"]).next().is_some() {
        AttributeAccess::Hidden
    } else if allows_user(attribute, "edit") {
        AttributeAccess::Write
    } else if allows_user(attribute, "view") {
        AttributeAccess::Read
    } else {
        AttributeAccess::Hidden
    }
}

/// Without roles, it is required of everybody.
fn is_required(attribute: &Value) -> bool {
    let roles: Vec<&str> = texts(&attribute["required"]["roles"]).collect();
    attribute["required"].is_object() && (roles.is_empty() || roles.contains(&"user"))
}

fn loses_validator(attribute: &Value, declared: &UserAttribute) -> bool {
    entries(&attribute["validations"]).any(|(name, config)| match name {
        "options" => declared.choices.is_empty(),
        // 255 is the width of a column in Keycloak, and no rule of the realm.
        "length" => {
            positive(&config["min"]).is_some_and(|min| min > 1)
                || positive(&config["max"]).is_some_and(|max| max < 255)
        }
        _ => true,
    })
}
