//! Setup links: what the IT of a company may change with one.
//!
//! Its page writes as the tenant's admin would, but only the patches that are made here. They reach the provider, the
//! directory and the SCIM source with the link's name, and bind them to the link's domains.

use std::net::IpAddr;

use hellojohn_control::documents::{SecretField, SetupLink, SocialKind, TenantRole, TenantSettings};
use hellojohn_control::format::{ACCESS_FORMAT, ORIGINS_FORMAT};
use hellojohn_control::{OrganizationId, Slug, Timestamp};
use hellojohn_crypto::cookie_tokens::CookieTokens;
use hellojohn_crypto::secret::SecretString;
use hellojohn_domain::organizations::Organization;
use serde_json::{Value, json};

use super::tickets::{Holder, TicketPurpose};
use super::{BRIEF, ConsoleService, TOKEN_PREFIX};
use crate::access::check_tenant;
use crate::{AdminRights, Code, Error, Result};

/// What a link sets up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SetupPart {
    Saml,
    Oidc,
    Directory,
    Scim,
}

impl SetupPart {
    pub const ALL: [Self; 4] = [Self::Saml, Self::Oidc, Self::Directory, Self::Scim];

    /// Its name in the page's forms.
    pub const fn form_name(self) -> &'static str {
        match self {
            Self::Oidc => "oidc",
            Self::Saml | Self::Directory | Self::Scim => self.member(),
        }
    }

    /// The map in the tenant's settings.
    pub const fn member(self) -> &'static str {
        match self {
            Self::Saml | Self::Oidc => "socialProviders",
            Self::Directory => "directories",
            Self::Scim => "scimSources",
        }
    }

    /// The members that the company chooses; for SAML those of `saml`.
    pub const fn open_members(self) -> &'static [&'static str] {
        match self {
            Self::Saml => &["metadataUrl", "metadata", "subjectAttribute", "emailAttribute"],
            Self::Oidc => &["issuer", "clientId", "clientSecret"],
            Self::Directory => {
                &["server", "ca", "baseDn", "bindDn", "bindPassword", "userSearchBase", "userSearchFilter"]
            }
            Self::Scim => &["token"],
        }
    }
}

/// A link that works.
#[derive(Debug, Clone)]
pub struct SetupAccess {
    pub tenant: Slug,
    /// The revision of the tenant in which it works.
    pub revision: u64,
    name: String,
    /// The format that the cluster writes.
    format: u16,
    pub domains: Vec<String>,
    /// The organization that its parts belong to.
    organization: Option<String>,
    /// The protocol of its provider, if it has one.
    provider_kind: Option<SocialKind>,
    /// For the calls of its page. It never leaves the nodes.
    pub api_token: SecretString,
}

impl SetupAccess {
    /// The name of the part in its map.
    pub fn name_of(&self, part: SetupPart) -> String {
        if part == SetupPart::Directory { format!("{}-ldap", self.name) } else { self.name.clone() }
    }

    /// A link has one provider. Another protocol would drop what an administrator has set for the first.
    pub fn parts(&self) -> impl Iterator<Item = SetupPart> {
        let closed = self
            .provider_kind
            .map(|kind| if kind == SocialKind::Saml { SetupPart::Oidc } else { SetupPart::Saml });
        SetupPart::ALL.into_iter().filter(move |part| Some(*part) != closed)
    }

    /// For tests of its own parts.
    pub fn rights(&self) -> AdminRights {
        rights_of_link(&self.tenant)
    }

    /// The tenant's patch that gives the part the open members that `typed` has. A new part is off.
    pub fn save(&self, part: SetupPart, is_new: bool, typed: impl Fn(&str) -> Option<Value>) -> Value {
        let open: Value = part.open_members().iter().filter_map(|name| Some((*name, typed(name)?))).collect();
        let provider = |kind: &str| json!({"kind": kind, "button": false, "hostedDomains": self.domains, "trustedEmailDomains": self.domains});
        let (mut members, fixed) = match part {
            SetupPart::Saml => (json!({"saml": open}), provider("saml")),
            SetupPart::Oidc => (open, provider("oidc")),
            SetupPart::Directory => {
                (open, json!({"domains": self.domains, "bareNames": false, "linkByEmail": true}))
            }
            SetupPart::Scim => (open, json!({"domains": self.domains, "linkByEmail": true})),
        };
        for (name, value) in fixed.as_object().into_iter().flatten().filter(|_| is_new) {
            members[name] = value.clone();
        }
        if let Some(organization) = self.organization.as_ref().filter(|_| is_new) {
            members["organization"] = json!(organization);
        }
        // The mark outlasts the link, as the company's token and server do.
        if self.organization.is_some()
            && matches!(part, SetupPart::Directory | SetupPart::Scim)
            && self.format >= ORIGINS_FORMAT
        {
            members["bySetupLink"] = json!(true);
        }
        if is_new {
            members["enabled"] = json!(part == SetupPart::Scim);
        }
        if is_new && matches!(part, SetupPart::Saml | SetupPart::Oidc) && self.format >= ACCESS_FORMAT {
            members["ssoOnly"] = json!(true);
        }
        self.patch(part, &members)
    }

    /// The patch that switches the part on or off.
    pub fn switch(&self, part: SetupPart, enabled: bool) -> Value {
        self.patch(part, &json!({"enabled": enabled}))
    }

    fn patch(&self, part: SetupPart, members: &Value) -> Value {
        json!({"settings": {part.member(): {self.name_of(part): members}}})
    }
}

pub(super) fn rights_of_link(tenant: &Slug) -> AdminRights {
    AdminRights::Tenant(tenant.clone(), vec![TenantRole::Admin])
}

/// Whether all parts with the link's name stay within its domains and its organization. Otherwise the link does not open.
pub fn link_covers_its_parts(settings: &TenantSettings, name: &str, link: &SetupLink) -> bool {
    let is_within = |domains: &[String]| {
        !domains.is_empty() && domains.iter().all(|domain| link.domains.contains(domain))
    };
    let is_own = |domains: &[String], organization: &Option<String>| {
        is_within(domains) && *organization == link.organization
    };
    let provider = settings.social_providers.get(name);
    provider.is_none_or(|own| {
        matches!(own.kind, SocialKind::Saml | SocialKind::Oidc)
            && is_own(&own.trusted_email_domains, &own.organization)
    }) && settings
        .directories
        .get(&format!("{name}-ldap"))
        .is_none_or(|own| !own.takes_bare_names() && is_own(&own.domains, &own.organization))
        && settings.scim_sources.get(name).is_none_or(|own| is_own(&own.domains, &own.organization))
}

impl ConsoleService {
    /// The link with this token, which may also be an owner's.
    ///
    /// # Errors
    /// `invalid_mail_token`, as for every link that does not work; `forbidden` if a part with its name reaches further than
    /// its domains; `tenant_suspended`; `storage_unavailable`.
    pub async fn open_setup_link(
        &self,
        tenant: &Slug,
        token: &str,
        sessions: &CookieTokens,
        ip: IpAddr,
    ) -> Result<SetupAccess> {
        let (entry, now) =
            (self.stores.view().tenant(tenant).cloned().ok_or(Code::InvalidMailToken)?, self.stores.now());
        let settings = &entry.tenant.settings;
        let with_token = settings.setup_links.with_token(token, |name, link| {
            let sealed = link.token.as_ref()?;
            let own = self.sealing.open_setting(tenant, SecretField::SetupToken(name), sealed).ok()?;
            Some(own.expose().to_owned())
        });
        let found = with_token.into_iter().find(|(_, link)| {
            link.expires_at
                .as_ref()
                .and_then(|end| end.parse::<Timestamp>().ok())
                .is_some_and(|end| now < end)
        });
        let owner = self.open_owner_token(tenant, token);
        let found = match &owner {
            Some(owner) => {
                let cookie = sessions.of(tenant).ok_or(Code::InvalidMailToken)?;
                let login = Box::pin(self.login.sessions().browser_user(cookie, ip)).await?;
                Box::pin(self.link_of_owner(&entry, owner, login.as_ref())).await?
            }
            None => found,
        };
        let (name, link) = found.ok_or(Code::InvalidMailToken)?;
        if let Some(id) = &link.organization {
            let id = OrganizationId::parse(id).ok().filter(|_| settings.organizations.is_some());
            let id = id.ok_or(Code::InvalidMailToken)?;
            let organization =
                self.stores.read(&entry.tenant).await?.organizations().find(&id.into()).await?;
            organization.filter(Organization::is_active).ok_or(Code::InvalidMailToken)?;
        }
        check_tenant(&entry.tenant)?;
        if !link_covers_its_parts(settings, name, link) {
            return Err(Error::new(Code::Forbidden).detail(
                "something with the link's name is for more than the link's domains or organization",
            ));
        }
        // The audit shows which owner has made a change.
        let actor = owner.map_or_else(|| name.clone(), |owner| format!("{name}:{}", owner.user));
        let holder = Holder::SetupLink { tenant: tenant.clone(), name: actor };
        let sealed = self.tickets.seal(TicketPurpose::Api, holder, now.plus(BRIEF))?;
        let api_token = SecretString::from(format!("{TOKEN_PREFIX}{}", sealed.expose()));
        Ok(SetupAccess {
            tenant: tenant.clone(),
            revision: entry.tenant.revision,
            name: name.clone(),
            format: self.stores.view().format(),
            domains: link.domains.clone(),
            organization: link.organization.clone(),
            provider_kind: settings.social_providers.get(name).map(|own| own.kind),
            api_token,
        })
    }
}
