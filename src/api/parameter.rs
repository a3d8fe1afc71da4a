//! Parameters of paths, and the query parameters and headers that many operations share.

use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::accounts::user::UserId;
use schemars::{JsonSchema, json_schema};
use serde::Deserialize;

use crate::page::{DEFAULT_LIMIT, MAX_LIMIT};
use crate::schema::{SchemaFn, schema_of};

/// A parameter of a request, or a header of a response.
#[derive(Debug, Clone, Copy)]
pub struct Parameter {
    pub name: &'static str,
    pub(crate) place: &'static str,
    pub(crate) schema: SchemaFn,
    pub(crate) is_required: bool,
    pub(crate) description: &'static str,
    pub(crate) example: &'static str,
}

impl Parameter {
    pub(crate) const fn query(name: &'static str, schema: SchemaFn) -> Self {
        Self { name, place: "query", schema, is_required: false, description: "", example: "" }
    }

    pub(crate) const fn path(name: &'static str, schema: SchemaFn) -> Self {
        Self { place: "path", ..Self::query(name, schema).required() }
    }

    pub(crate) const fn header(name: &'static str, schema: SchemaFn) -> Self {
        Self { place: "header", ..Self::query(name, schema) }
    }

    pub(crate) const fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    pub(crate) const fn about(self, description: &'static str) -> Self {
        Self { description, ..self }
    }

    pub(crate) const fn example(self, example: &'static str) -> Self {
        Self { example, ..self }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "Consistency")]
pub enum ReadConsistency {
    Local,
    Linearizable,
}

pub const SLUG: Parameter = Parameter::path("slug", schema_of::<Slug>)
    .about("The tenant. A malformed name is answered with 400 `invalid_slug`.")
    .example("acme");
pub const CLIENT_ID: Parameter = Parameter::path("client_id", schema_of::<ClientId>)
    .about("The client. A malformed name is answered with 400 `invalid_client_id`.")
    .example("web");
pub const USER_ID: Parameter = Parameter::path("user_id", schema_of::<UserId>)
    .about("The account.")
    .example("6f1c2a54-0000-4000-8000-000000000001");
pub const TENANT_ID: Parameter = Parameter::query("tenant_id", schema_of::<Slug>)
    .required()
    .about("The slug of the tenant.")
    .example("acme");
pub const TENANT_ID_OR_OWN: Parameter = Parameter::query("tenant_id", schema_of::<Slug>)
    .about(
        "The slug of the tenant. The default is the tenant of the named client. Without a client, it is \
         the tenant of the token.",
    )
    .example("acme");
pub const LIMIT: Parameter = Parameter::query(
    "limit",
    |_| json_schema!({"type": "integer", "minimum": 1, "maximum": MAX_LIMIT, "x-default": DEFAULT_LIMIT}),
)
.about("The maximum number of items on the page.")
.example("50");
pub const CURSOR: Parameter =
    Parameter::query("cursor", |_| json_schema!({"type": "string", "maxLength": 684}))
        .about("The `next_cursor` of the previous page.");
pub const CONSISTENCY: Parameter = Parameter::query("consistency", schema_of::<ReadConsistency>)
    .about(
        "`local` (default) reads the state of this node. `linearizable` includes every write that any \
         node has acknowledged before. Without a leader, a linearizable read gets 503 `no_leader`.",
    )
    .example("linearizable");
pub const MIN_INDEX: Parameter = Parameter::header(
    "X-Min-Index",
    |_| json_schema!({"type": "string", "pattern": "^[0-9]+$"}),
)
.about(
    "The `X-Applied-Index` of an earlier answer. The read waits for up to two seconds until this node \
         has applied that index. After that, the answer is 503 `index_not_reached`.",
)
.example("1");
pub const IF_MATCH: Parameter = Parameter::header("If-Match", schema_of::<String>)
    .about(
        "`\"<revision>\"` of the document, or `*` for any revision. If the document has another revision, \
         the answer is 412 `precondition_failed` with `current_revision`.",
    )
    .example("*");
pub const IF_NONE_MATCH: Parameter =
    Parameter::header("If-None-Match", |_| json_schema!({"type": "string", "pattern": "^\\*$"}))
        .about("`*`: write only if the document does not exist. It cannot be combined with `If-Match`.");
pub const IDEMPOTENCY_KEY: Parameter =
    Parameter::header("Idempotency-Key", |_| json_schema!({"type": "string", "pattern": "^[ -~]{1,128}$"}))
        .about(
            "A new value for each request, and the same value for its repetitions. For 24 hours a repetition \
         has no further effect and gets the same answer. With another body or query the answer is 422 \
         `idempotency_key_reused`.",
        )
        .example("2f1d6a0e-0b1c-4f8c-9a55-3a8f5d1c7b21");
pub const LEADER_REDIRECT: Parameter = Parameter::query("leader_redirect", schema_of::<String>)
    .about(
        "`1`: a follower answers with a redirect (307) and not with 409. The header `X-Leader-Redirect: \
         1` does the same. Many HTTP clients, such as `fetch` and httpx, drop `Authorization` when a \
         redirect leads to another port; the leader then answers 401 `invalid_token`. Use `leader_url` of \
         the 409 there.",
    )
    .example("1");
