//! What an assertion says about a user: the NameID and the attributes.

use hellojohn_control::documents::{ClaimSource, Client, SamlApplication, SamlSource, SamlValue, UserField};
use hellojohn_domain::accounts::user::User;
use hellojohn_domain::roles::role::Role;

use crate::tokens::RoleClaims;
use crate::tokens::source_values::source_texts;

static USUAL_ATTRIBUTES: [(&str, SamlSource); 5] = [
    ("email", SamlSource::field(UserField::Email)),
    ("firstName", SamlSource::field(UserField::GivenName)),
    ("lastName", SamlSource::field(UserField::FamilyName)),
    ("displayName", SamlSource::field(UserField::Name)),
    ("roles", SamlSource::Claim(ClaimSource::Roles)),
];

/// A user in one session, as a service provider sees them.
#[derive(Debug)]
pub(crate) struct SamlUser<'a> {
    pub(crate) client: &'a Client,
    pub(crate) settings: &'a SamlApplication,
    pub(crate) user: &'a User,
    pub(crate) rights: &'a RoleClaims,
    pub(crate) amr: &'a [String],
}

impl<'a> SamlUser<'a> {
    /// `None` for a transient NameID, and if the account lacks the value.
    pub(crate) fn name_id(&self) -> Option<String> {
        let field = match self.settings.name_id {
            SamlValue::Id => UserField::Id,
            SamlValue::Email => UserField::Email,
            SamlValue::Username => UserField::Username,
            _ => return None,
        };
        self.values_of(&SamlSource::field(field)).pop()
    }

    /// The attributes that have a value.
    pub(crate) fn attributes(&self) -> Vec<(&'a str, Vec<String>)> {
        let sources = sources_of(self.settings).into_iter();
        let mut attributes: Vec<_> = sources.map(|(name, source)| (name, self.values_of(source))).collect();
        add_stated_values(&mut attributes, self.settings, &self.rights.roles);
        attributes.retain(|(_, values)| !values.is_empty());
        attributes
    }

    fn values_of(&self, source: &SamlSource) -> Vec<String> {
        match source {
            SamlSource::Claim(ClaimSource::User(UserField::Username))
                if !self.settings.use_preferred_username =>
            {
                Vec::from_iter(self.user.username.clone())
            }
            SamlSource::Claim(source) => source_texts(source, self.client, self.user, self.rights),
            SamlSource::Amr => self.amr.to_vec(),
            SamlSource::Transient => Vec::new(),
        }
    }
}

/// Adds the fixed values and those of the user's roles. Values of one name share one attribute.
fn add_stated_values<'a>(
    attributes: &mut Vec<(&'a str, Vec<String>)>,
    settings: &'a SamlApplication,
    roles: &[Role],
) {
    let of_roles = settings.role_attributes.iter().flat_map(|(name, values)| {
        roles.iter().filter_map(move |role| Some((name, values.get(role.as_str())?)))
    });
    for (name, value) in settings.fixed_attributes.iter().chain(of_roles) {
        match attributes.iter_mut().find(|(known, _)| *known == name.as_str()) {
            Some((_, values)) if values.contains(value) => {}
            Some((_, values)) => values.push(value.clone()),
            None => attributes.push((name.as_str(), vec![value.clone()])),
        }
    }
}

fn sources_of(settings: &SamlApplication) -> Vec<(&str, &SamlSource)> {
    if settings.attributes.is_empty() && settings.default_attributes {
        return USUAL_ATTRIBUTES.iter().map(|(name, source)| (*name, source)).collect();
    }
    settings.attributes.iter().map(|(name, source)| (name.as_str(), source)).collect()
}

/// Whether the user must first confirm the email address. SAML applications believe every address that they receive.
pub(crate) fn is_unconfirmed(client: &Client, settings: &SamlApplication, user: &User) -> bool {
    let email = SamlSource::field(UserField::Email);
    let is_sent = settings.name_id == SamlValue::Email
        || sources_of(settings).into_iter().any(|(_, source)| *source == email);
    !user.email_verified
        && (user.must_confirm_email
            || client.require_verified_email
            || is_sent && !user.email.is_placeholder())
}
