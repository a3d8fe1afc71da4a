//! Every field that names a role or a group. A rename of a group changes them all, so a new one must be listed here.

use super::{ClaimSource, Client, SamlSource, ScopeCatalogue, SourceKey, Tenant};

/// The fields that only show or give a role. A deleted group in them changes nobody's rights.
const WITHOUT_RULE: [&str; 4] =
    ["visible_groups", "settings.directories", "settings.scimSources", "settings.socialProviders"];

/// A document that names roles.
pub(crate) trait NamesRoles: Clone {
    /// Calls `visit` with each name and its field.
    fn visit_roles(&mut self, visit: &mut impl FnMut(&'static str, &mut String));

    /// The field and the name of the first role that is wanted.
    fn find_role(&self, is_wanted: impl Fn(&str) -> bool) -> Option<(&'static str, String)> {
        self.find_reference(|_, role| is_wanted(role))
    }

    /// As [`Self::find_role`], in the fields that decide something by a role.
    fn find_role_in_rule(&self, is_wanted: impl Fn(&str) -> bool) -> Option<(&'static str, String)> {
        self.find_reference(|field, role| !WITHOUT_RULE.contains(&field) && is_wanted(role))
    }

    /// The first field and role that are wanted.
    fn find_reference(
        &self,
        is_wanted: impl Fn(&'static str, &str) -> bool,
    ) -> Option<(&'static str, String)> {
        let mut found = None;
        self.clone().visit_roles(&mut |field, role| {
            if found.is_none() && is_wanted(field, role) {
                found = Some((field, role.clone()));
            }
        });
        found
    }
}

impl NamesRoles for Tenant {
    fn visit_roles(&mut self, visit: &mut impl FnMut(&'static str, &mut String)) {
        let settings = &mut self.settings;
        for group in settings.groups.values_mut() {
            visit_each("settings.groups", group.roles.iter_mut().chain(&mut group.approvers), visit);
        }
        for api in settings.apis.values_mut() {
            visit_each("settings.apis", &mut api.allow, visit);
            visit_each("settings.apis", api.require.iter_mut().flat_map(|rule| &mut rule.roles), visit);
        }
        visit_each(
            "settings.require.roles",
            settings.require.iter_mut().flat_map(|rule| &mut rule.roles),
            visit,
        );
        if let Some(logins) = &mut settings.logins {
            visit_each("settings.logins.twoFactorRoles", &mut logins.two_factor_roles, visit);
        }
        // The roles that an organization's source maps are not the tenant's.
        settings.directories.change(SourceKey::Organization(None), |directory| {
            visit_each("settings.directories", directory.group_roles.values_mut(), visit);
        });
        settings.scim_sources.change(SourceKey::Organization(None), |source| {
            visit_each("settings.scimSources", source.group_roles.values_mut(), visit);
        });
        for target in settings.provisioning.values_mut() {
            visit_claims("settings.provisioning", target.attributes.values_mut(), visit);
        }
        settings.social_providers.change(SourceKey::Organization(None), |provider| {
            let of_saml = provider.saml.iter_mut().flat_map(|saml| saml.group_roles.values_mut());
            visit_each("settings.socialProviders", provider.group_roles.values_mut().chain(of_saml), visit);
        });
    }
}

impl NamesRoles for Client {
    fn visit_roles(&mut self, visit: &mut impl FnMut(&'static str, &mut String)) {
        visit_each("access.allow", self.access.iter_mut().flat_map(|access| &mut access.allow), visit);
        visit_each("visible_groups", self.visible_groups.iter_mut().flatten(), visit);
        visit_each("two_factor_roles", &mut self.two_factor_roles, visit);
        visit_each("require.roles", self.require.iter_mut().flat_map(|rule| &mut rule.roles), visit);
        visit_each("service_roles", &mut self.service_roles, visit);
        visit_claims("claims", self.claims.values_mut(), visit);
        visit_claims("service_claims", self.service_claims.values_mut(), visit);
        for claims in self.claim_sources.values_mut() {
            visit_claims("claim_sources", claims.values_mut(), visit);
        }
        visit_claims(
            "proxy.headers",
            self.proxy.iter_mut().flat_map(|proxy| proxy.headers.values_mut()),
            visit,
        );
        for source in self.saml.iter_mut().flat_map(|saml| saml.attributes.values_mut()) {
            if let SamlSource::Claim(source) = source {
                visit_claims("saml.attributes", [source], visit);
            }
        }
        for values in self.saml.iter_mut().flat_map(|saml| saml.role_attributes.values_mut()) {
            for (mut role, value) in std::mem::take(values) {
                visit("saml.role_attributes", &mut role);
                values.insert(role, value);
            }
        }
    }
}

impl NamesRoles for ScopeCatalogue {
    fn visit_roles(&mut self, visit: &mut impl FnMut(&'static str, &mut String)) {
        for scope in &mut self.scopes {
            visit_claims("scopes", scope.claim_sources.values_mut(), visit);
        }
    }
}

fn visit_each<'a>(
    field: &'static str,
    roles: impl IntoIterator<Item = &'a mut String>,
    visit: &mut impl FnMut(&'static str, &mut String),
) {
    for role in roles {
        visit(field, role);
    }
}

fn visit_claims<'a>(
    field: &'static str,
    sources: impl IntoIterator<Item = &'a mut ClaimSource>,
    visit: &mut impl FnMut(&'static str, &mut String),
) {
    for source in sources {
        if let ClaimSource::ByRole(pairs) = source {
            visit_each(field, pairs.iter_mut().map(|(role, _)| role), visit);
        }
    }
}
