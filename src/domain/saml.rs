//! How the two sides of a SAML login name the user and the session, and so in a logout.

use serde::{Deserialize, Serialize};

/// A `NameID` (SAML Core §2.2.3). A logout must repeat it exactly.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameId {
    /// Empty if the provider has sent no `NameID`.
    pub value: String,
    /// `Format`, `NameQualifier` and `SPNameQualifier`, as far as it has them.
    pub attributes: Vec<(String, String)>,
}

/// A user in one session.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SamlSubject {
    pub name_id: NameId,
    pub session_index: Option<String>,
}

/// The other side.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SamlParty {
    /// The name of a provider, or of a client.
    pub name: String,
    pub is_provider: bool,
}
