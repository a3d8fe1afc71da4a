//! Which client a request is from, and which assertion consumer service (ACS) gets the response.

use hellojohn_connectors::saml::SamlError;
use hellojohn_connectors::saml::login::AuthnRequest;
use hellojohn_control::TenantEntry;
use hellojohn_domain::saml::SamlParty;

use super::SamlService;
use crate::{Code, Error, Result};

impl SamlService {
    /// Some products have one entity ID for all their instances. The ACS tells these apart.
    pub(super) async fn find_requester(
        &self,
        entry: &TenantEntry,
        issuer: &str,
        request: &AuthnRequest,
    ) -> Result<SamlParty> {
        let mut clients = self.parties_named(entry, super::peers::applications(entry), issuer).await?;
        let mut detail = "no client has the request's Issuer as saml.entity_id";
        if clients.len() > 1 {
            detail = "several clients have the request's Issuer as saml.entity_id, and its ACS URL must belong to exactly one";
            for party in std::mem::take(&mut clients) {
                match self.registered_acs(entry, &party, request.acs_url.as_deref(), request.acs_index).await
                {
                    Ok(_) => clients.push(party),
                    Err(error) if error.code() == Code::InvalidParameter => {}
                    Err(error) => return Err(error),
                }
            }
        }
        let only = clients.pop().filter(|_| clients.is_empty());
        only.ok_or_else(|| Error::new(Code::ClientNotFound).detail(detail).context(SamlError::new(issuer)))
    }

    /// The ACS with this URL or index if the application has it, or its default.
    pub(super) async fn registered_acs(
        &self,
        entry: &TenantEntry,
        party: &SamlParty,
        url: Option<&str>,
        index: Option<u16>,
    ) -> Result<String> {
        let peer = self.peer(entry, party).await?;
        let wanted = match (url, index) {
            // A client that was registered without metadata has no indexes.
            (None, Some(index)) if !peer.acs_indexes.is_empty() => {
                let unknown = || {
                    SamlError::new(format!(
                        "the ACS index {index} is not among the client's saml.acs_indexes"
                    ))
                };
                Some(peer.acs_indexes.get(&index.to_string()).ok_or_else(unknown)?.as_str())
            }
            _ => url,
        };
        let found = peer.login_urls.iter().find(|url| wanted.is_none_or(|wanted| wanted == url.as_str()));
        found.cloned().ok_or_else(|| {
            let detail = "AssertionConsumerServiceURL is not among the client's saml.acs_urls";
            let context = format!("{} asks for {:?}", party.name, wanted.unwrap_or_default());
            Error::bad_input(Code::InvalidParameter, detail).context(SamlError::new(context))
        })
    }
}
