//! The rules for a tenant's declared attributes: what users see and write, and how a written value gets its type.

use std::collections::BTreeSet;

use hellojohn_control::documents::{
    AttributeAccess, AttributeKind, SourceKey, SourceKind, Tenant, UserAttribute, source_name,
};
use hellojohn_domain::accounts::user::User;
use hellojohn_store::UnitOfWork;
use serde_json::{Map, Value};

use crate::Result;
use crate::accounts::fields::FieldErrors;

/// The attributes that one user may write.
#[derive(Debug)]
pub struct WritableAttributes(BTreeSet<String>);

impl WritableAttributes {
    /// For a registration. The new account has no link to a source.
    pub fn of_new_user(tenant: &Tenant) -> Self {
        let declared = tenant.settings.attributes.iter();
        let writable = declared.filter(|(_, attribute)| attribute.user == AttributeAccess::Write);
        Self(writable.map(|(name, _)| name.clone()).collect())
    }

    /// Leaves out what the user's sources fill.
    pub(crate) async fn of_user(work: &mut UnitOfWork, tenant: &Tenant, user: &User) -> Result<Self> {
        let mut writable = Self::of_new_user(tenant);
        if is_any_mapped(tenant, SourceKind::Provider, &writable.0) {
            let links = work.identities().links(user.id).await?;
            for id in links.into_iter().filter(|link| !link.is_ended).filter_map(|link| link.provider) {
                exclude_mapped(tenant, SourceKind::Provider, &id, &mut writable.0);
            }
        }
        exclude_provisioned(work, tenant, user, &mut writable.0).await?;
        Ok(writable)
    }

    /// Whether any source fills one of them.
    pub(crate) fn depends_on_links(&self, tenant: &Tenant) -> bool {
        SourceKind::ALL.into_iter().any(|kind| is_any_mapped(tenant, kind, &self.0))
    }

    /// Whether the user may write the attribute. Every form and every write asks here.
    pub fn allows(&self, name: &str) -> bool {
        self.0.contains(name)
    }

    /// Merges a user's patch into their attributes. A value that is sent back as it was shown is no change.
    pub(crate) fn merge(
        &self,
        tenant: &Tenant,
        custom: &mut Map<String, Value>,
        patch: &Map<String, Value>,
        findings: &mut FieldErrors,
    ) {
        for (name, value) in patch {
            // A hidden value is never compared, because the result would reveal it.
            let shown = shown_declaration(tenant, name);
            if shown.is_some() && custom.get(name).unwrap_or(&Value::Null) == value {
                continue;
            }
            let Some(attribute) = shown.filter(|_| self.allows(name)) else {
                findings.attribute(
                    name,
                    "not_writable",
                    "is not an attribute that you can change".to_owned(),
                );
                continue;
            };
            match attribute.convert(value) {
                Err(misfit) => findings.attribute(name, misfit.code(), misfit.to_string()),
                Ok(value) if is_missing(attribute, value.as_ref()) => {
                    refuse_missing(name, attribute, findings);
                }
                Ok(Some(value)) => drop(custom.insert(name.clone(), value)),
                Ok(None) => drop(custom.remove(name)),
            }
        }
        if !patch.is_empty() {
            findings.custom(custom);
        }
    }
}

/// Takes out the names that the user's directory or SCIM source fills. Neither the user nor a provider writes those.
pub(crate) async fn exclude_provisioned(
    work: &mut UnitOfWork,
    tenant: &Tenant,
    user: &User,
    names: &mut BTreeSet<String>,
) -> Result<()> {
    if let Some(id) = &user.directory {
        exclude_mapped(tenant, SourceKind::Directory, id, names);
    }
    if is_any_mapped(tenant, SourceKind::Scim, names) {
        let owner = work.scim().owner(user.id).await?;
        if let Some(owner) = owner.filter(|owner| !owner.is_deleted) {
            exclude_mapped(tenant, SourceKind::Scim, &owner.source, names);
        }
    }
    Ok(())
}

fn exclude_mapped(tenant: &Tenant, kind: SourceKind, id: &str, names: &mut BTreeSet<String>) {
    if tenant.has_source(kind, id) {
        names.retain(|name| !maps(tenant, kind, id, name));
    }
}

/// If not, the user's links to this kind of source need not be read.
fn is_any_mapped(tenant: &Tenant, kind: SourceKind, names: &BTreeSet<String>) -> bool {
    names.iter().any(|name| kind.has_key(&tenant.settings, SourceKey::Attribute(name.clone())))
}

/// Whether the source with this id fills the attribute.
pub(crate) fn maps(tenant: &Tenant, kind: SourceKind, id: &str, attribute: &str) -> bool {
    let (settings, name) = (&tenant.settings, source_name(id));
    let mapping = match kind {
        SourceKind::Provider => settings.social_providers.get(name).map(|source| &source.attributes),
        SourceKind::Directory => settings.directories.get(name).map(|source| &source.attributes),
        SourceKind::Scim => settings.scim_sources.get(name).map(|source| &source.attributes),
    };
    mapping.is_some_and(|mapping| mapping.contains_key(attribute))
}

/// The declaration of an attribute that users see.
pub fn shown_declaration<'a>(tenant: &'a Tenant, name: &str) -> Option<&'a UserAttribute> {
    tenant.settings.attributes.get(name).filter(|attribute| attribute.user != AttributeAccess::Hidden)
}

/// A required box must be ticked, as in HTML.
fn is_missing(attribute: &UserAttribute, value: Option<&Value>) -> bool {
    attribute.required && matches!(value, None | Some(Value::Bool(false)))
}

fn refuse_missing(name: &str, attribute: &UserAttribute, findings: &mut FieldErrors) {
    let message = if attribute.kind == AttributeKind::Boolean { "must be true" } else { "must not be empty" };
    findings.attribute(name, "required", message.to_owned());
}

/// The attributes of a user who registers.
pub(crate) fn check_registered_attributes(
    tenant: &Tenant,
    given: &Map<String, Value>,
    findings: &mut FieldErrors,
) -> Map<String, Value> {
    let mut custom = Map::new();
    WritableAttributes::of_new_user(tenant).merge(tenant, &mut custom, given, findings);
    for (name, attribute) in &tenant.settings.attributes {
        if attribute.required && given.get(name).is_none_or(Value::is_null) {
            refuse_missing(name, attribute, findings);
        }
    }
    custom
}

/// An administrator's merge patch, with each declared attribute that it changes in its type. An empty one becomes `null`.
pub(crate) fn convert_attribute_patch(
    tenant: &Tenant,
    stored: &Map<String, Value>,
    mut patch: Map<String, Value>,
    findings: &mut FieldErrors,
) -> Map<String, Value> {
    for (name, attribute) in &tenant.settings.attributes {
        let Some(value) = patch.get_mut(name) else { continue };
        if stored.get(name) == Some(&*value) {
            continue;
        }
        match attribute.convert(value) {
            Ok(converted) => *value = converted.unwrap_or_default(),
            Err(misfit) => findings.attribute(name, misfit.code(), misfit.to_string()),
        }
    }
    patch
}

/// The attributes of a user whom an administrator creates or imports.
pub(crate) fn check_new_attributes(
    tenant: &Tenant,
    given: &Map<String, Value>,
    findings: &mut FieldErrors,
) -> Map<String, Value> {
    let mut custom = convert_attribute_patch(tenant, &Map::new(), given.clone(), findings);
    custom.retain(|name, value| !value.is_null() || !tenant.settings.attributes.contains_key(name));
    findings.custom(&custom);
    custom
}
