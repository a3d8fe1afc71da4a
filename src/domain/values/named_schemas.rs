//! JSON Schemas of the values that have a grammar of their own.

use hellojohn_control::named_schema;

use crate::accounts::email::Email;
use crate::accounts::user::{UserId, UserStatus};
use crate::accounts::user_origin::UserOrigin;
use crate::organizations::OrganizationRef;
use crate::roles::role::{Permission, Role};

named_schema!(UserId, "Id", {"type": "string", "format": "uuid", "example": "6f1c2a54-0000-4000-8000-000000000001"});
named_schema!(UserStatus, "UserStatus", {
    "type": "string", "enum": [UserStatus::Active, UserStatus::Disabled, UserStatus::Locked],
});
named_schema!(UserOrigin, "UserOrigin", {"type": "string", "enum": [UserOrigin::Tenant, UserOrigin::Organization, UserOrigin::Unknown]});
named_schema!(Email, "Email", {
    "type": "string",
    "description": "Email addresses are case-insensitive.",
    "minLength": 3,
    "maxLength": 254,
    "format": "idn-email",
    "example": "ann@example.com",
});
named_schema!(Role, "Role", {
    "type": "string",
    "description": "A name that the tenant chooses to match its applications, such as `consoleAdmin` or `Domain Admins`. \
        It has at most 64 bytes. It cannot begin or end with a space. In a path it is percent-encoded.",
    "minLength": 1,
    "maxLength": 64,
    "pattern": r"^[^,\s](?:[^,]*[^,\s])?$",
    "example": "editor",
});
named_schema!(Permission, "Permission", {
    "type": "string",
    "description": "A name that the tenant chooses.",
    "pattern": "^[a-z0-9](?:[a-z0-9:_.-]{0,62}[a-z0-9])?$",
    "example": "posts:write",
});
named_schema!(OrganizationRef, "OrganizationRef", {
    "type": "string",
    "description": "The slug or the id of an organization.",
    "minLength": 1,
    "example": "globex",
});
