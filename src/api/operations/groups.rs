//! Groups and their members.

use std::borrow::Cow;

use hellojohn_control::Timestamp;
use hellojohn_control::documents::Group;
use hellojohn_domain::accounts::user::UserId;
use hellojohn_domain::roles::role::Role;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use super::tenants::MAX_SEARCH;
use crate::Auth;
use crate::operation::operations;
use crate::page::{PageItem, PageOf};
use crate::parameter::{
    CONSISTENCY, CURSOR, IDEMPOTENCY_KEY, IF_MATCH, IF_NONE_MATCH, LIMIT, MIN_INDEX, Parameter, SLUG,
};
use crate::request::{MergePatch, RequiredJson};
use crate::response::{APPLIED_INDEX, ETAG, REPLAYED, ResponseSpec, WRITTEN, body, empty};
use crate::schema::{MaybeTimeSchema, schema_of, with_document_fields};

const NAME: Parameter = Parameter::path("name", schema_of::<Role>).example("finance");
const GROUP: ResponseSpec =
    body("The group. The status is 201 if it is new.").headers(&[ETAG, APPLIED_INDEX, REPLAYED]);

operations! {
    /// List the groups of a tenant
    ListGroups(slug: SLUG) = Get "/v1/admin/tenants/{slug}/groups" {
        tag: "rbac", plane: Control, guard: Auth::FIND_USERS,
        parameters: [LIMIT, CURSOR, CONSISTENCY, MIN_INDEX],
        query: GroupFilter,
        response: PageOf<NamedGroup>,
        statuses: [200: body("A page of groups.").headers(&[APPLIED_INDEX])],
        codes: [TenantNotFound],
    }

    /// Get a group
    GetGroup(slug: SLUG, name: NAME) = Get "/v1/admin/tenants/{slug}/groups/{name}" {
        tag: "rbac", plane: Control, guard: Auth::FIND_USERS,
        parameters: [CONSISTENCY, MIN_INDEX],
        response: NamedGroup,
        statuses: [200: GROUP],
        codes: [TenantNotFound, GroupNotFound],
    }

    /// Create or change a group
    ///
    /// The body is a merge patch (RFC 7396). Users who hold a role of this name become the members. Groups are stored in
    /// `settings.groups` of the tenant, so the `ETag` is the tenant's.
    PutGroup(slug: SLUG, name: NAME) = Put "/v1/admin/tenants/{slug}/groups/{name}" {
        tag: "rbac", plane: Control, guard: Auth::MANAGE,
        parameters: [IF_MATCH, IF_NONE_MATCH, IDEMPOTENCY_KEY],
        request: MergePatch<GroupPatchSchema>,
        example: r#"{"description": "Everybody in finance", "roles": ["viewer"]}"#,
        response: NamedGroup,
        statuses: [200: GROUP, 201: GROUP],
        codes: [TenantNotFound, PreconditionFailed, LimitReached, UpgradePending, TenantDbMissing, TenantDbError],
    }

    /// Delete a group
    ///
    /// The members leave the group. A group that a client, a rule or another group names is refused (`group_in_use`).
    DeleteGroup(slug: SLUG, name: NAME) = Delete "/v1/admin/tenants/{slug}/groups/{name}" {
        tag: "rbac", plane: Control, guard: Auth::MANAGE,
        parameters: [IF_MATCH, IDEMPOTENCY_KEY],
        statuses: [204: WRITTEN],
        codes: [TenantNotFound, GroupNotFound, ValidationFailed, PreconditionFailed, UpgradePending],
    }

    /// Rename a group
    ///
    /// The group keeps its members and permissions. Every reference in the tenant, its clients and its scopes follows. The
    /// name of another group, or of a role in use, is refused (`name_taken`).
    RenameGroup(slug: SLUG, name: NAME) = Post "/v1/admin/tenants/{slug}/groups/{name}/rename" {
        tag: "rbac", plane: Control, guard: Auth::MANAGE,
        parameters: [IF_MATCH, IDEMPOTENCY_KEY],
        request: RequiredJson<GroupRename>,
        example: r#"{"name": "accounting"}"#,
        response: NamedGroup,
        statuses: [200: body("The group with its new name.").headers(&[ETAG, APPLIED_INDEX, REPLAYED])],
        codes: [TenantNotFound, GroupNotFound, PreconditionFailed, LimitReached, UpgradePending, TenantDbMissing, TenantDbError],
    }

    /// List the direct members of a group
    ListGroupMembers(slug: SLUG, name: NAME) = Get "/v1/admin/tenants/{slug}/groups/{name}/members" {
        tag: "rbac", plane: User, guard: Auth::FIND_USERS,
        parameters: [LIMIT, CURSOR],
        response: PageOf<GroupMember>,
        statuses: [200: body("A page of members, in the order of their ids.")],
        codes: [TenantNotFound, GroupNotFound, TenantDbMissing, TenantDbError],
    }

    /// Add and remove members of a group
    ///
    /// All changes are made, or none. A user who loses access to a client loses its tokens. Every node can do this, also
    /// without a quorum.
    ChangeGroupMembers(slug: SLUG, name: NAME) = Post "/v1/admin/tenants/{slug}/groups/{name}/members" {
        tag: "rbac", plane: User, guard: Auth::MANAGE_USERS,
        request: RequiredJson<GroupMemberChange>,
        example: r#"{"add": ["6f1c2a54-0000-4000-8000-000000000001"]}"#,
        statuses: [204: empty("The members are changed.")],
        codes: [TenantNotFound, GroupNotFound, UserNotFound, UpgradePending, TenantDbMissing, TenantDbError],
    }
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct GroupFilter {
    /// Words of the name. Each must begin a word, in any order. Case, accents and punctuation do not count.
    #[schemars(length(max = MAX_SEARCH), extend("example" = "fin"))]
    pub search: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct NamedGroup {
    pub name: String,
    #[serde(flatten)]
    pub group: Group,
}

impl JsonSchema for NamedGroup {
    fn schema_name() -> Cow<'static, str> {
        "NamedGroup".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let name = schema_of::<Role>(generator);
        let own = json_schema!({"type": "object", "required": ["name"], "properties": {"name": name}});
        with_document_fields(own, Group::describe, generator)
    }
}

impl PageItem for NamedGroup {
    const PAGE: &'static str = "GroupPage";
}

#[derive(Debug)]
pub struct GroupPatchSchema;

impl JsonSchema for GroupPatchSchema {
    fn schema_name() -> Cow<'static, str> {
        "GroupPatch".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        with_document_fields(json_schema!({"type": "object"}), Group::describe, generator)
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GroupRename {
    /// The new name.
    pub name: Role,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct GroupMember {
    #[schemars(extend("format" = "uuid"))]
    pub id: String,
    /// The email address. A directory's user who has none is shown by login name.
    pub email: String,
    pub name: Option<String>,
    /// The sources that map the user into the group, such as `ldap:corp`. Empty if the user was added here.
    pub sources: Vec<String>,
    /// When the membership expires.
    #[schemars(with = "MaybeTimeSchema")]
    pub expires_at: Option<Timestamp>,
}

impl PageItem for GroupMember {
    const PAGE: &'static str = "GroupMemberPage";
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct GroupMemberChange {
    #[schemars(length(max = 200))]
    pub add: Vec<UserId>,
    #[schemars(length(max = 200))]
    #[schemars(extend("items" = {"type": "string", "format": "uuid", "example": "6f1c2a54-0000-4000-8000-000000000002"}))]
    pub remove: Vec<UserId>,
    /// Set it if you found the users in `add` by their email addresses. A self-registered user whose email address is not
    /// confirmed is then refused (`email_unverified`).
    pub by_email: bool,
    /// When the memberships of the users in `add` expire. A user who is a member without an expiry is refused (`permanent`).
    /// Without this field, their memberships become permanent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>", extend("format" = "date-time", "example" = "2030-01-31T17:00:00Z"))]
    pub until: Option<Timestamp>,
    /// A membership that has an expiry keeps it, with or without `until`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keep_expiry: bool,
}
