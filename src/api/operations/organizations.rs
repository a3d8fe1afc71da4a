//! Organizations and their members, for administrators.

use std::borrow::Cow;
use std::collections::BTreeMap;

use hellojohn_control::documents::{LoginRequirement, LoginRequirementPatch, Patch};
use hellojohn_control::{Slug, Timestamp};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::organizations::{Organization, OrganizationId, OrganizationRef, OrganizationStatus};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::tenants::MAX_SEARCH;
use super::users::CustomSchema;
use crate::Auth;
use crate::operation::operations;
use crate::page::{CountedPage, PageItem, PageOf};
use crate::parameter::{CURSOR, LIMIT, Parameter, TENANT_ID, USER_ID};
use crate::request::RequiredJson;
use crate::response::{DONE, ResponseSpec, body};
use crate::schema::{schema_of, with_document_fields};

pub(crate) const ORGANIZATION: Parameter = Parameter::path("organization", schema_of::<OrganizationRef>)
    .about("The slug or the id of the organization.")
    .example("globex");
const CUSTOM_FILTER: Parameter =
    Parameter::query("custom.NAME", |_| json_schema!({"type": "string", "minLength": 1})).about(
        "Organizations whose custom value is exactly this one. Replace `NAME` with its name, as in \
         `custom.plan=team`. A request can have 16 of these filters.",
    );
const ONE: ResponseSpec = body("The organization.");

operations! {
    /// List the organizations of a tenant
    ListOrganizations() = Get "/v1/admin/organizations" {
        tag: "organizations", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID, LIMIT, CURSOR, CUSTOM_FILTER],
        query: OrganizationSearch,
        response: CountedPage<OrganizationBody>,
        statuses: [200: body("A page of organizations. Without `sort`, the order is that of their slugs.")],
        codes: [TenantNotFound, OrganizationsOff, TenantDbMissing, TenantDbError],
    }

    /// Create an organization
    CreateOrganization() = Post "/v1/admin/organizations" {
        tag: "organizations", plane: User, guard: Auth::MANAGE_USERS,
        parameters: [TENANT_ID],
        request: RequiredJson<NewOrganization>,
        example: r#"{"name": "Initech", "custom": {"plan": "team"}}"#,
        response: OrganizationBody,
        statuses: [201: ONE],
        codes: [TenantNotFound, OrganizationsOff, OrganizationExists, TenantDbMissing, TenantDbError],
    }

    /// Get an organization
    GetOrganization(organization: ORGANIZATION) = Get "/v1/admin/organizations/{organization}" {
        tag: "organizations", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID],
        response: OrganizationBody,
        statuses: [200: ONE],
        codes: [TenantNotFound, OrganizationsOff, OrganizationNotFound, TenantDbMissing, TenantDbError],
    }

    /// Change an organization
    ///
    /// The body is a merge patch (RFC 7396). The status `disabled` ends all tokens that name the organization, and its
    /// keys. The status `suspended` only refuses them while it lasts.
    EditOrganization(organization: ORGANIZATION) = Patch "/v1/admin/organizations/{organization}" {
        tag: "organizations", plane: User, guard: Auth::MANAGE_USERS,
        parameters: [TENANT_ID],
        request: RequiredJson<OrganizationPatch>,
        example: r#"{"name": "Globex Inc.", "require": {"level": "mfa"}}"#,
        response: OrganizationBody,
        statuses: [200: ONE],
        codes: [TenantNotFound, OrganizationsOff, OrganizationNotFound, UpgradePending, TenantDbMissing, TenantDbError],
    }

    /// Delete an organization
    ///
    /// Its memberships and invitations are deleted, and all tokens that name it end. The members keep their accounts.
    /// Remove its providers, directories and SCIM sources first, unless its owners have set them up by self-service.
    DeleteOrganization(organization: ORGANIZATION) = Delete "/v1/admin/organizations/{organization}" {
        tag: "organizations", plane: User, guard: Auth::MANAGE_USERS,
        parameters: [TENANT_ID],
        statuses: [204: DONE],
        codes: [
            TenantNotFound, OrganizationsOff, OrganizationNotFound, OrganizationHasSources, TenantDbMissing,
            TenantDbError,
        ],
    }

    /// List the members of an organization
    ListOrganizationMembers(organization: ORGANIZATION) = Get "/v1/admin/organizations/{organization}/members" {
        tag: "organizations", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID, LIMIT, CURSOR],
        query: OrganizationMemberSearch,
        response: CountedPage<OrganizationMemberBody>,
        statuses: [200: body("A page of members. Without `sort` and `search`, the order is that of their ids.")],
        codes: [TenantNotFound, OrganizationsOff, OrganizationNotFound, TenantDbMissing, TenantDbError],
    }

    /// Get a member of an organization
    GetOrganizationMember(organization: ORGANIZATION, user_id: USER_ID)
        = Get "/v1/admin/organizations/{organization}/members/{user_id}" {
        tag: "organizations", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID],
        response: OrganizationMemberBody,
        statuses: [200: body("The member.")],
        codes: [
            TenantNotFound, OrganizationsOff, OrganizationNotFound, UserNotFound, OrganizationMemberNotFound,
            TenantDbMissing, TenantDbError,
        ],
    }

    /// Add a member to an organization, or replace a member's roles
    PutOrganizationMember(organization: ORGANIZATION, user_id: USER_ID)
        = Put "/v1/admin/organizations/{organization}/members/{user_id}" {
        tag: "organizations", plane: User, guard: Auth::MANAGE_USERS,
        parameters: [TENANT_ID],
        request: RequiredJson<OrganizationMemberChange>,
        example: r#"{"roles": ["owner"]}"#,
        response: OrganizationMemberBody,
        statuses: [200: body("The member.")],
        codes: [TenantNotFound, OrganizationsOff, OrganizationNotFound, UserNotFound, LastOwner, OrganizationFull, TenantDbMissing, TenantDbError],
    }

    /// Remove a member from an organization
    ///
    /// The user's tokens that name the organization end. The account and its other tokens stay.
    RemoveOrganizationMember(organization: ORGANIZATION, user_id: USER_ID)
        = Delete "/v1/admin/organizations/{organization}/members/{user_id}" {
        tag: "organizations", plane: User, guard: Auth::MANAGE_USERS,
        parameters: [TENANT_ID],
        statuses: [204: DONE],
        codes: [
            TenantNotFound, OrganizationsOff, OrganizationNotFound, UserNotFound, OrganizationMemberNotFound, LastOwner,
            TenantDbMissing, TenantDbError,
        ],
    }

    /// List the organizations of an account
    ListUserOrganizations(user_id: USER_ID) = Get "/v1/admin/users/{user_id}/organizations" {
        tag: "organizations", plane: User, guard: Auth::FIND_USERS,
        parameters: [TENANT_ID, LIMIT, CURSOR],
        response: PageOf<UserOrganization>,
        statuses: [200: body("A page of memberships, in the order of the organizations' slugs.")],
        codes: [TenantNotFound, OrganizationsOff, UserNotFound, TenantDbMissing, TenantDbError],
    }
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OrganizationSearch {
    /// Words of the slug or the name. Each must begin a word, in any order. Case, accents and punctuation do not count.
    #[schemars(length(max = MAX_SEARCH), extend("example" = "glob"))]
    pub search: Option<String>,
    /// A part of an organization's slug or name, in any case.
    #[schemars(extend("example" = "glob"))]
    pub q: Option<String>,
    /// The organization with this slug.
    #[schemars(with = "Option<String>", extend("example" = "globex"))]
    pub slug: Option<Slug>,
    // Each entry is a parameter `custom.NAME`, which the handler reads from the query.
    #[serde(skip_deserializing)]
    #[schemars(skip)]
    pub custom: BTreeMap<String, String>,
    /// Sorts by the name or by the time of creation.
    #[schemars(
        with = "String",
        extend("enum" = ["name_asc", "name_desc", "created_asc", "created_desc"], "example" = "name_asc")
    )]
    pub sort: Option<String>,
    /// With `true`, the page has a `total`.
    #[schemars(with = "bool", extend("example" = true))]
    pub total: Option<String>,
    /// With `true`, each organization has the fields `member_count` and `key_count`.
    #[schemars(with = "bool", extend("example" = true))]
    pub summary: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OrganizationMemberSearch {
    /// Words of the name or the email address. Each must begin a word, in any order. Case, accents and punctuation do not count.
    #[schemars(length(max = MAX_SEARCH), extend("example" = "ann"))]
    pub search: Option<String>,
    /// A part of a member's email address or name, in any case.
    #[schemars(extend("example" = "ann"))]
    pub q: Option<String>,
    /// The member with this email address, in any case.
    #[schemars(with = "Email", extend("example" = "ann@example.com"))]
    pub email: Option<String>,
    /// Members who have this role in the organization.
    #[schemars(length(min = 1), extend("example" = "member"))]
    pub role: Option<String>,
    /// Sorts by the name or by the email address. With `search`, the default is `name_asc`.
    #[schemars(
        with = "String",
        extend("enum" = ["name_asc", "name_desc", "email_asc", "email_desc"], "example" = "name_asc")
    )]
    pub sort: Option<String>,
    /// With `true`, the page has a `total`, unless `search` finds more than 10,000 members.
    #[schemars(with = "bool", extend("example" = true))]
    pub total: Option<String>,
}

/// An organization, as administrators see it.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Organization")]
pub struct OrganizationBody {
    pub id: OrganizationId,
    /// The `org_name` of tokens. It never changes.
    #[schemars(with = "String")]
    pub slug: Slug,
    pub name: String,
    pub status: OrganizationStatus,
    /// The login rule for tokens that name the organization. Its `roles` are roles in the organization.
    #[schemars(with = "Option<OrganizationRuleSchema>")]
    pub require: Option<LoginRequirement>,
    #[schemars(with = "CustomSchema")]
    pub custom: Map<String, Value>,
    /// Whether the tenant's `selfServiceSso: chosen` covers it.
    #[serde(default)]
    pub self_service_sso: bool,
    /// No further member is added once it has this many.
    #[serde(default)]
    pub max_members: Option<u32>,
    /// If false, none of its members can be impersonated.
    #[serde(default)]
    pub allow_impersonation: bool,
    /// The URL of its logo.
    #[serde(default)]
    pub logo_url: Option<String>,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// Only in a list with `summary=true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member_count: Option<u64>,
    /// Its API keys that have not expired. Only in a list with `summary=true`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_count: Option<u64>,
}

impl From<Organization> for OrganizationBody {
    fn from(organization: Organization) -> Self {
        let Organization {
            id,
            slug,
            name,
            status,
            require,
            custom,
            self_service_sso,
            max_members,
            allow_impersonation,
            logo_url,
            created_at,
            updated_at,
        } = organization;
        Self {
            id,
            slug,
            name,
            status,
            require,
            custom,
            self_service_sso,
            max_members,
            allow_impersonation,
            logo_url,
            created_at,
            updated_at,
            member_count: None,
            key_count: None,
        }
    }
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewOrganization {
    /// The name that users see.
    #[schemars(length(max = 200), extend("example" = "Initech"))]
    pub name: String,
    /// The `org_name` of tokens. It cannot be changed later. Default: derived from the name, or made up for a name
    /// without a Latin letter or a digit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>", extend("pattern" = Slug::GRAMMAR, "example" = "initech"))]
    pub slug: Option<Slug>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<CustomSchema>")]
    pub custom: Option<Map<String, Value>>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OrganizationPatch {
    #[serde(skip_serializing_if = "Patch::is_keep")]
    #[schemars(length(max = 200), extend("example" = "Globex"))]
    pub name: Patch<String>,
    #[serde(skip_serializing_if = "Patch::is_keep")]
    pub status: Patch<OrganizationStatus>,
    /// The login rule for tokens that name the organization. Its `roles` are roles in the organization.
    #[serde(skip_serializing_if = "Patch::is_keep")]
    #[schemars(with = "Option<OrganizationRulePatchSchema>")]
    pub require: Patch<LoginRequirementPatch>,
    #[serde(skip_serializing_if = "Patch::is_keep")]
    #[schemars(with = "Option<CustomSchema>")]
    pub custom: Patch<Map<String, Value>>,
    /// Whether the tenant's `selfServiceSso: chosen` covers the organization.
    #[serde(skip_serializing_if = "Patch::is_keep")]
    pub self_service_sso: Patch<bool>,
    /// No further member is added once it has this many. Present members stay. `null` removes the limit.
    #[serde(skip_serializing_if = "Patch::is_keep")]
    #[schemars(with = "Option<u32>", range(min = 1), extend("example" = 25))]
    pub max_members: Patch<u32>,
    /// If false, none of its members can be impersonated, in any of their organizations. Default: true.
    #[serde(skip_serializing_if = "Patch::is_keep")]
    pub allow_impersonation: Patch<bool>,
    /// The https URL of its logo. Its invitations show it, and the logins that name it. `null` removes the logo.
    #[serde(skip_serializing_if = "Patch::is_keep")]
    #[schemars(with = "Option<String>", length(max = 2048), extend("example" = "https://globex.example/logo.png"))]
    pub logo_url: Patch<String>,
}

#[derive(Debug)]
pub struct OrganizationRuleSchema;

impl JsonSchema for OrganizationRuleSchema {
    fn schema_name() -> Cow<'static, str> {
        "OrganizationRule".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        with_document_fields(json_schema!({"type": "object"}), LoginRequirement::describe, generator)
    }
}

#[derive(Debug)]
pub struct OrganizationRulePatchSchema;

impl JsonSchema for OrganizationRulePatchSchema {
    fn schema_name() -> Cow<'static, str> {
        "OrganizationRulePatch".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        OrganizationRuleSchema::json_schema(generator)
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "OrganizationMember")]
pub struct OrganizationMemberBody {
    #[schemars(extend("format" = "uuid"))]
    pub user_id: String,
    /// The email address. A directory's user who has none is shown by login name.
    pub email: String,
    pub name: Option<String>,
    /// The roles in the organization.
    pub roles: Vec<String>,
    // Version 0.3 did not record the origin.
    /// The names of the sources that map each role. A role that a user has given has none. A role of unknown origin has no entry.
    #[serde(default)]
    pub role_sources: std::collections::BTreeMap<String, Vec<String>>,
    /// The provider, directory or SCIM source that added the member. It is `null` if a user did.
    pub source: Option<String>,
    /// When the user joined.
    pub created_at: Timestamp,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OrganizationMemberChange {
    /// The roles in the organization. Without any, a new member gets the default role, and a present member stays unchanged.
    pub roles: Vec<String>,
    /// Set it if you found the user by the email address. A self-registered user whose email address is not confirmed is then
    /// refused (`email_unverified`).
    pub by_email: bool,
}

/// An organization with the roles of one user in it.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct UserOrganization {
    pub organization: OrganizationBody,
    pub roles: Vec<String>,
}

impl PageItem for UserOrganization {
    const PAGE: &'static str = "UserOrganizationPage";
}
