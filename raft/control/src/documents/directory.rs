//! Where a company keeps its people: an LDAP directory that is asked, or a SCIM source that tells.

use std::collections::BTreeMap;

use super::SecretField;
use super::declare::object;
use super::value::TextRule;
use crate::Sealed;
use crate::format::ACCESS_FORMAT;

object! {
    /// An LDAP directory or an Active Directory domain.
    pub struct Directory in "camelCase", patch DirectoryPatch<S> {
        /// Whether its people may log in; true unless set.
        enabled: bool = true;
        /// `ldaps://host`, or `ldap://host` for StartTLS; needed. It must lie in `SERVER_DIRECTORY_NETWORKS`.
        server: String [TextRule::Short("ldaps://dc1.corp.example")] = String::new();
        /// The certificates in PEM that its own is checked against; those of the machine unless set.
        ca: Option<String> [TextRule::Long("-----BEGIN CERTIFICATE-----")] = None;
        /// The root of all searches; needed.
        base_dn / "baseDn": String [TextRule::Short("dc=corp,dc=example")] = String::new();
        /// The account that searches; nobody unless set.
        bind_dn / "bindDn": Option<String> [TextRule::Short("cn=reader,dc=corp,dc=example")] = None;
        /// Its password.
        bind_password / "bindPassword": Option<Sealed>
            [(|name| SecretField::DirectoryPassword(name), "secret")] = None, shown "bindPasswordSet";
        /// Where people are, as a whole DN or below `baseDn`.
        user_search_base / "userSearchBase": Option<String> [TextRule::Short("ou=people")] = None;
        /// Finds the person who typed `{username}`. Unless set, it compares `sAMAccountName`, `uid`, `userPrincipalName`
        /// and `mail`.
        user_search_filter / "userSearchFilter": Option<String> [TextRule::Long("(uid={username})")] = None;
        /// Where groups are, as a whole DN or below `baseDn`.
        group_search_base / "groupSearchBase": Option<String> [TextRule::Short("ou=groups")] = None;
        /// Finds the groups that have the person or group `{dn}`, or `{username}`. Unless set, it compares `member`,
        /// `uniqueMember` and `memberUid`.
        group_search_filter / "groupSearchFilter": Option<String> [TextRule::Long("(member={dn})")] = None;
        /// The domains of its people's addresses, and its NetBIOS name if that is not the first label of one.
        domains: Vec<String> [TextRule::Short("corp.example")] = Vec::new();
        /// Whether it is asked about names without a domain; true unless set. It then gets the passwords that go with them.
        bare_names / "bareNames": bool = true;
        /// Whether you vouch for its addresses in `domains`, so that it takes over local accounts that have them; false
        /// unless set.
        link_by_email / "linkByEmail": bool = false;
        /// For a group, by its name or DN, the role that its members get: `{"Finance": "finance"}`.
        group_roles / "groupRoles": BTreeMap<String, String> [TextRule::Short("staff")] = BTreeMap::new();
        /// Whether `server` must lie in `budgets.directoryNetworks` also while that is empty; false unless set. It becomes true
        /// when the tenant's own administrator or a setup link chooses the server.
        check_address / "checkAddress": bool = false, since ACCESS_FORMAT;
    }
}

object! {
    /// A system that creates, changes and disables people by SCIM.
    pub struct ScimSource in "camelCase", patch ScimSourcePatch<S> {
        /// Whether its token is accepted; true unless set.
        enabled: bool = true;
        /// Its bearer token: at least 32 random characters.
        token: Option<Sealed>
            [(|name| SecretField::ScimToken(name), "4f1c9be27a6d4c03b8e5d2a7f90c61e3")] = None, shown "tokenSet";
        /// The domains in which its people's addresses must lie; all unless set.
        domains: Vec<String> [TextRule::Domain("corp.example")] = Vec::new();
        /// Whether it takes over accounts that have an address in `domains` already; false unless set.
        link_by_email / "linkByEmail": bool = false;
        /// For a group, by its name or external id, the role that its members get: `{"Finance": "finance"}`.
        group_roles / "groupRoles": BTreeMap<String, String> [TextRule::Short("staff")] = BTreeMap::new();
    }
}

object! {
    /// A link, `/t/{slug}/setup?token=…`, with which a company's IT sets up its own SAML provider, directory and SCIM source.
    pub struct SetupLink in "camelCase", patch SetupLinkPatch<S> {
        /// The token in the link: at least 32 random characters.
        token: Option<Sealed>
            [(|name| SecretField::SetupToken(name), "9d27c4e1b85f4a60a3e7d1c58b02f649")] = None, shown "tokenSet";
        /// The company's domains; needed. Whoever has the link can open the accounts that are linked to its parts, and
        /// all others with such an address, except those of administrators.
        domains: Vec<String> [TextRule::Domain("corp.example")] = Vec::new();
        /// When the link stops working; seven days after its token is set, unless set.
        expires_at / "expiresAt": Option<String> [TextRule::Short("2030-01-31T12:00:00Z")] = None;
    }
}
