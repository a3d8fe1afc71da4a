//! Shows what an application would receive about a user. It signs and stores nothing, but it calls the hook for claims.

use hellojohn_api::operations::rbac::{ClaimsPreview, ClaimsPreviewQuery};
use hellojohn_control::documents::Client;
use hellojohn_control::{ScopeName, Slug, TenantEntry, Timestamp};
use hellojohn_domain::accounts::user::{User, UserId};
use hellojohn_domain::factors::mfa::AMR_MFA;
use hellojohn_domain::login::first_factor::{AMR_PASSKEY, FirstFactor};
use hellojohn_domain::organizations::OrganizationRef;
use hellojohn_domain::sessions::refresh_token::{Authentication, FamilyGrant};
use hellojohn_store::UnitOfWork;

use super::UserService;
use super::client_access::refusal_of_all;
use crate::access::{AccessPoint, AccessRefusal, AccessRequest, AllowedGrant, FactSource, Grant};
use crate::accounts::lookup::find_user;
use crate::audit::Administrator;
use crate::hooks::{ClaimsRequest, ClaimsTrigger, apply_failure_rule};
use crate::oauth::scope::{check_scope, parse_known_scope};
use crate::oauth::site_headers;
use crate::saml::attributes::{SamlUser, is_unconfirmed};
use crate::sessions::hook_values::uses_hook;
use crate::sessions::role_claims::read_session_rights;
use crate::tokens::AuthorizedGrant;
use crate::tokens::organization_list::read_listed_organizations;
use crate::tokens::rights_claims::RightsClaims;
use crate::{Code, Error, Result};

impl UserService {
    /// A refusal of the login is part of the preview.
    ///
    /// # Errors
    /// `tenant_not_found`, `client_not_found`, `user_not_found`, `storage_unavailable`.
    pub async fn preview_claims(
        &self,
        by: &Administrator,
        tenant: &Slug,
        id: UserId,
        query: &ClaimsPreviewQuery,
    ) -> Result<ClaimsPreview> {
        let entry = self.entry(by, tenant)?;
        let entry: &TenantEntry = &entry;
        let mut work = self.0.stores.read(&entry.tenant).await?;
        let user = &find_user(&mut work, id).await?;
        let client: &Client = entry.clients.get(&query.client_id).ok_or(Code::ClientNotFound)?;
        let scope = parse_known_scope(entry, client, query.scope.as_deref())
            .and_then(|wanted| check_scope(entry, client, wanted, &[]));
        let scope = match scope {
            Ok(scope) => scope,
            Err(error) => return Ok(refused_with(&error)),
        };
        let now = self.0.clock.now();
        let wanted = (scope.as_slice(), query.organization.as_ref());
        let (method, allowed) = match self.assume_login(&mut work, (entry, client), user, wanted, now).await?
        {
            Ok(login) => login,
            Err(refusal) => return Ok(refused(refusal.audit_reason(), &refusal.explanation_at(client))),
        };
        let amr = allowed.amr();
        let rights = RightsClaims::of(entry, client, allowed.scope());
        let mut roles = read_session_rights(&mut work, (&entry.tenant, client), (id, amr), true).await?;
        if rights.lists_organizations {
            roles.listed_organizations =
                Box::pin(read_listed_organizations(&mut work, entry, (id, amr, allowed.provenance())))
                    .await?;
        }
        drop(work);
        let login_method = Some(method.name().to_owned());
        let mut preview = ClaimsPreview { allowed: true, login_method, ..ClaimsPreview::default() };
        if uses_hook(entry, client, &allowed) {
            let (requester, trigger, tenant) = (&by.requester, ClaimsTrigger::Preview, &entry.tenant);
            let request = ClaimsRequest { requester, trigger, tenant, client, user, grant: &allowed };
            match Box::pin(self.0.login.sessions().hooks().call_for_values(request)).await {
                Ok(values) => {
                    roles.hook_values.clone_from(&values);
                    preview.hook_values = Some(values);
                }
                Err(why) => match apply_failure_rule(tenant, &why) {
                    Ok(_) => preview.hook_failure = Some(why),
                    Err(error) => {
                        return Ok(ClaimsPreview { hook_failure: Some(why), ..refused_with(&error) });
                    }
                },
            }
        }
        let roles = &roles.with_organization_of(&allowed);
        if let Some(settings) = &client.saml {
            let described = SamlUser { client, settings, user, rights: roles, amr };
            let attributes = described.attributes().into_iter();
            preview.saml_name_id = described.name_id();
            preview.saml_attributes =
                Some(attributes.map(|(name, values)| (name.to_owned(), values)).collect());
        }
        if client.proxy.is_some() {
            let headers = match site_headers(client, user, roles) {
                Ok(headers) => headers.into_iter(),
                Err(error) => return Ok(refused_with(&error)),
            };
            preview.headers = Some(headers.map(|(name, value)| (name.to_owned(), value)).collect());
        }
        if client.saml.is_none() && client.proxy.is_none() || !client.redirect_uris.is_empty() {
            let (view, kind) = (self.0.plane.view(), FamilyGrant::AuthorizationCode);
            let family = self.0.login.sessions().new_family((entry, client), user, &allowed, kind, now);
            let grant = AuthorizedGrant {
                view: &view,
                entry,
                client,
                user,
                family: &family,
                allowed: &allowed,
                rights: &rights,
                role_claims: roles,
                nonce: None,
            };
            self.0.tokens.preview(&grant, now, &mut preview);
        }
        Ok(preview)
    }

    /// The decision about the user's likeliest login: by a method of their own, with a second factor only if one is required.
    async fn assume_login(
        &self,
        work: &mut UnitOfWork,
        (entry, client): (&TenantEntry, &Client),
        user: &User,
        (scope, organization): (&[ScopeName], Option<&OrganizationRef>),
        now: Timestamp,
    ) -> Result<std::result::Result<(FirstFactor, AllowedGrant), AccessRefusal>> {
        let verdicts = self.check_each_method(work, entry, client, user).await?;
        let refusal = refusal_of_all(&verdicts).unwrap_or(AccessRefusal::MethodClosed);
        let mut methods: Vec<FirstFactor> =
            verdicts.into_iter().filter_map(|(method, verdict)| verdict.is_ok().then_some(method)).collect();
        if methods.is_empty() {
            return Ok(Err(refusal));
        }
        methods.sort_by_key(|method| !surely_has(user, method));
        if client.saml.as_ref().is_some_and(|settings| is_unconfirmed(client, settings, user)) {
            return Ok(Err(AccessRefusal::EmailUnverified));
        }
        let end = now.plus(self.0.tokens.lifetimes().refresh_of(entry, client));
        let request = |amr: Vec<String>| AccessRequest {
            point: AccessPoint::Authorize,
            entry,
            client: Some(client),
            user,
            grant: Grant::of_predicted_login(Authentication::without_provenance(amr, now), end)
                .asking_for(organization.cloned())
                .granting(scope, &[])
                .delegated(),
            ip: None,
        };
        for method in methods {
            let mut verdict =
                self.0.access.check(FactSource::Work(&mut *work), request(method.amr(&[]))).await?;
            if verdict == Err(AccessRefusal::PasskeyRequired) {
                let amr = method.amr(&[AMR_PASSKEY, AMR_MFA]);
                verdict = self.0.access.check(FactSource::Work(&mut *work), request(amr)).await?;
            } else if verdict == Err(AccessRefusal::MfaRequired) {
                let amr = method.amr(&[AMR_MFA]);
                verdict = self.0.access.check(FactSource::Work(&mut *work), request(amr)).await?;
            }
            // The requested organization may take only its own provider.
            if verdict != Err(AccessRefusal::OrganizationLoginOnly) {
                return Ok(verdict.map(|access| (method, access.grant)));
            }
        }
        Ok(Err(AccessRefusal::OrganizationLoginOnly))
    }
}

/// The checked providers and directories are those of the account.
fn surely_has(user: &User, method: &FirstFactor) -> bool {
    match method {
        FirstFactor::Password => user.password_hash.is_some(),
        FirstFactor::Provider(_) | FirstFactor::Directory(_) => true,
        FirstFactor::Passkey | FirstFactor::MailCode | FirstFactor::Impersonation => false,
    }
}

fn refused(reason: &str, detail: &str) -> ClaimsPreview {
    ClaimsPreview {
        reason: Some(reason.to_owned()),
        detail: Some(detail.to_owned()),
        ..ClaimsPreview::default()
    }
}

fn refused_with(error: &Error) -> ClaimsPreview {
    refused(error.code().as_str(), error.public_text())
}
