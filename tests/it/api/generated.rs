//! Generates requests from the OpenAPI document and sends them to the real routes: what it allows is accepted, and what it
//! excludes is refused by name.

use std::collections::BTreeSet;

use axum::http::Request;
use serde_json::{Value, json};

use crate::openapi::description::{DESCRIBED, Operation};
use crate::openapi::instances::{Members, Place, instance, places, with, without};
use crate::openapi::requests::{RequestParameters, TENANT};
use crate::world::{TestAnswer, World, text_of};

/// Operations whose examples are refused, because they need something that no example can have.
const REFUSED: [(&str, &str); 73] = [
    ("startImpersonation", "impersonation_refused"),
    ("startSocialLogin", "provider_not_allowed"),
    ("finishSocialLogin", "invalid_login_state"),
    ("exchangeSocialLogin", "invalid_login_code"),
    ("requestNativeNonce", "provider_not_allowed"),
    ("logInNatively", "provider_not_allowed"),
    ("resetPassword", "invalid_mail_token"),
    ("confirmMyEmail", "invalid_mail_token"),
    ("uploadMyPicture", "pictures_off"),
    ("uploadLogo", "pictures_off"),
    ("uploadBackground", "pictures_off"),
    ("verifyTotp", "mfa_enrolment_not_found"),
    ("answerMfaChallenge", "invalid_mfa_token"),
    ("setDemandedPassword", "invalid_mfa_token"),
    ("requestLoginCode", "provider_not_allowed"),
    ("logInWithCode", "provider_not_allowed"),
    ("acceptTerms", "invalid_mfa_token"),
    ("sendMfaSms", "invalid_mfa_token"),
    ("startPasskeyLogin", "provider_not_allowed"),
    ("logInWithPasskey", "provider_not_allowed"),
    ("startMfaPasskey", "invalid_mfa_token"),
    ("startMfaSetup", "invalid_mfa_token"),
    ("finishMfaSetup", "invalid_mfa_token"),
    ("startMyPasskey", "unauthorized_client"),
    ("addMyPasskey", "unauthorized_client"),
    ("removeMyPasskey", "unauthorized_client"),
    ("startMyPhone", "unauthorized_client"),
    ("confirmMyPhone", "unauthorized_client"),
    ("removeMyPhone", "unauthorized_client"),
    ("disableTotp", "mfa_not_enabled"),
    ("rotateRecoveryCodes", "mfa_not_enabled"),
    ("makeRecoveryLink", "mfa_not_enabled"),
    ("refreshTokens", "invalid_refresh_token"),
    ("createMyApiKey", "validation_failed"),
    ("createOrganizationKey", "validation_failed"),
    ("listMyOrganizationKeys", "organization_not_found"),
    ("createMyOrganizationKey", "organization_not_found"),
    ("revokeMyOrganizationKey", "organization_not_found"),
    ("endMySession", "session_not_found"),
    ("getBulkAction", "bulk_action_not_found"),
    ("cancelBulkAction", "bulk_action_not_found"),
    ("inviteUser", "validation_failed"),
    ("inviteToOrganization", "validation_failed"),
    ("withdrawOrganizationInvitation", "invitation_not_found"),
    ("createMyOrganization", "forbidden"),
    ("renameMyOrganization", "organization_not_found"),
    ("deleteMyOrganization", "organization_not_found"),
    ("listMyOrganizationMembers", "organization_not_found"),
    ("setMyOrganizationMemberRoles", "organization_not_found"),
    ("removeMyOrganizationMember", "organization_not_found"),
    ("listMyOrganizationInvitations", "organization_not_found"),
    ("inviteToMyOrganization", "organization_not_found"),
    ("withdrawMyOrganizationInvitation", "organization_not_found"),
    ("testUserStore", "tenant_db_missing"),
    ("migrateUserStore", "tenant_db_missing"),
    ("moveTenant", "validation_failed"),
    ("restoreTenant", "validation_failed"),
    ("adoptUsedUris", "validation_failed"),
    ("planProvisioning", "provisioning_not_ready"),
    ("startProvisioning", "provisioning_not_ready"),
    ("testProvisioning", "provisioning_not_ready"),
    ("rotateTenantKeys", "issuer_mode_global"),
    ("importTenantKey", "validation_failed"),
    ("importGlobalKey", "validation_failed"),
    ("getChange", "change_not_found"),
    ("changeGroupMembers", "user_not_found"),
    ("setUserRoleExpiry", "validation_failed"),
    ("revertChange", "change_not_found"),
    ("resealSecrets", "master_keys_not_ready"),
    ("stepDown", "no_successor"),
    ("addMember", "member_not_ready"),
    ("promoteMember", "member_not_found"),
    ("removeMember", "member_not_found"),
];

/// Error codes for a body of the wrong shape.
const SHAPE: [&str; 3] = [": unknown_field", ": wrong_type", ": unsupported_value"];

pub(crate) struct GeneratedClient {
    pub(crate) world: World,
    people: std::cell::Cell<u32>,
    /// The administrator's token, if its last request was invalid and so changed nothing.
    pub(crate) unspent_token: std::cell::Cell<Option<String>>,
}

impl GeneratedClient {
    pub(crate) async fn new() -> Self {
        let world = World::new().await;
        world.admin().await;
        world.wait_for_newest_format().await;
        let scopes = json!(["openid", "profile", "email", "profile:read"]);
        world.put_client("acme", "web", json!({"scopes": scopes})).await;
        let settings = json!({"events": {}, "groups": {"finance": {}}, "organizations": {}});
        world.put_tenant("acme", json!({"settings": settings})).await;
        Self { world, people: std::cell::Cell::default(), unspent_token: std::cell::Cell::default() }
    }

    /// Restores everything that the examples name.
    pub(crate) async fn prepare(&self) {
        self.world.state.databases.run_moves().await.unwrap();
        self.world.put_tenant(TENANT, json!({"settings": null})).await;
        let webhooks = json!({"siem": {"url": "https://siem.example", "kind": "audit"}});
        self.world
            .put_tenant(TENANT, json!({"settings": {"groups": {"finance": {}}, "webhooks": webhooks}}))
            .await;
        self.world.put_tenant(TENANT, json!({"settings": {"scimSources": {"corp": {}}}})).await;
        let secret = json!({"client_type": "confidential"});
        self.world.put_client(TENANT, "web", secret).await;
        let provisioning =
            json!({"web": {"url": "https://web.example/scim", "token": "secret", "enabled": false}});
        self.world.put_tenant(TENANT, json!({"settings": {"provisioning": provisioning}})).await;
        self.world.sql("DELETE FROM users WHERE tenant = 'acme'").await;
        self.world.register("acme", "ann@example.com").await;
        self.world.sql("DELETE FROM mail_tokens").await;
        self.world
            .sql("UPDATE users SET id = '6f1c2a54-0000-4000-8000-000000000001' WHERE email = 'ann@example.com'")
            .await;
        self.world.sql("UPDATE users SET username = 'ann' WHERE email = 'ann@example.com'").await;
        self.world.sql("DELETE FROM organizations").await;
        self.world
            .sql(
                "WITH made AS (INSERT INTO organizations VALUES ('acme', '6f1c2a54-0000-4000-8000-000000000001', 'globex', \
                 'Globex', 'globex', true, NULL, '{}', now(), now()) RETURNING tenant, id) \
                 INSERT INTO organization_members SELECT tenant, id, id, '{member}', NULL, now() FROM made",
            )
            .await;
    }

    /// A token for the operation.
    pub(crate) async fn token(&self, operation: &Operation<'_>) -> Option<String> {
        if operation.is_public() {
            return None;
        }
        if operation.takes("administrator") {
            if let Some(token) = self.unspent_token.take() {
                return Some(token);
            }
            // A key rotation may have ended the last one.
            return Some(self.world.login("local", "root@example.com").await.access);
        }
        self.people.set(self.people.get() + 1);
        let email = format!("person-{}@example.com", self.people.get());
        Some(self.world.session("acme", &email).await.access)
    }

    async fn send(
        &self,
        operation: &Operation<'_>,
        parameters: impl Into<RequestParameters>,
        body: Option<&Value>,
    ) -> TestAnswer {
        let parameters = parameters.into();
        let method = operation.method.to_uppercase();
        let mut target = parameters.target(operation);
        if operation.id() == "putTenant" && !target.contains("force=1") {
            // The database of the example is not the test's, so the server must not connect to it.
            target.push_str("&force=1");
        }
        let mut request = Request::builder().method(method.as_str()).uri(target);
        for (name, value) in parameters.of(operation, "header") {
            // Each request needs its own idempotency key.
            let value = if name == "Idempotency-Key" { format!("{value}-{}", operation.id()) } else { value };
            request = request.header(name, value);
        }
        let token = self.token(operation).await;
        if let Some(token) = &token {
            request = request.header("authorization", format!("Bearer {token}"));
        }
        // Generated clients send this header, and routes with cookies require it.
        request = request.header("content-type", "application/json");
        let body = body.map_or_default(Value::to_string);
        // `send` compares the answer with the document.
        let answer = self.world.send(request.body(body.clone().into()).unwrap()).await;
        let (status, code) = answer.refusal_or_none();
        let is_unspent = operation.takes("administrator") && [400, 422].contains(&status);
        self.unspent_token.set(token.filter(|_| is_unspent));
        let is_route = code != "route_not_found" && ![405, 415].contains(&status);
        // The databases that tenants of a generated document have do not exist.
        let no_database = ["tenant_db_missing", "tenant_db_error"].contains(&code.as_str());
        assert!(status < 500 || no_database, "{operation} {body:?}: {}", answer.text());
        assert!(is_route, "{operation}: {}", answer.text());
        answer
    }
}

impl TestAnswer {
    fn refusal_or_none(&self) -> (u16, String) {
        if self.status.is_success() { (self.status.as_u16(), String::new()) } else { self.refusal() }
    }

    /// Whether an error begins like this: `field: code`.
    fn names(&self, beginning: &str) -> bool {
        self.status == 422 && self.errors().iter().any(|error| error.starts_with(beginning))
    }

    /// Whether an error has one of these codes.
    fn has(&self, codes: &[&str]) -> bool {
        self.status == 422 && self.errors().iter().any(|error| codes.iter().any(|code| error.ends_with(code)))
    }
}

/// The expected result of a request.
#[derive(Debug)]
enum ExpectedResult {
    /// Refused for the field, with the code.
    Refuse(String),
    /// Refused for the value of the field, or with 400.
    Bound(String),
    /// Not refused for its shape; a cleared value may be required.
    BeRead,
    /// Refused neither for its shape nor for missing members.
    BeWhole,
}

impl ExpectedResult {
    fn holds(&self, answer: &TestAnswer) -> bool {
        match self {
            Self::Refuse(error) => answer.names(error),
            Self::Bound(field) => answer.status == 400 || answer.names(field),
            Self::BeRead => !answer.has(&SHAPE),
            Self::BeWhole => !answer.has(&SHAPE) && !answer.has(&[": required"]),
        }
    }
}

/// The operations that these routes have.
pub(crate) fn served() -> impl Iterator<Item = Operation<'static>> {
    DESCRIBED.operations().filter(|operation| operation.path.starts_with("/v1/"))
}

/// Every example of the document works, or is refused for a known reason.
#[tokio::test]
async fn examples_work() {
    let client = GeneratedClient::new().await;
    let (mut faults, mut is_prepared) = (Vec::new(), false);
    for operation in served() {
        if !is_prepared {
            client.prepare().await;
        }
        // A preparation costs much more than a request, and a GET leaves nothing to restore.
        is_prepared = operation.method == "get";
        let content = operation.fields.pointer("/requestBody/content/application~1json");
        let body = content.map(|media| {
            media.get("example").cloned().unwrap_or_else(|| instance(&media["schema"], Members::Required))
        });
        let answer = client.send(&operation, Members::All, body.as_ref()).await;
        let expected = REFUSED.iter().find(|(id, _)| *id == operation.id()).map_or("", |(_, code)| code);
        if answer.refusal_or_none().1 != expected {
            faults.push(format!("{operation} {body:?}: {}", answer.text()));
        }
    }
    assert!(faults.is_empty(), "\n{}", faults.join("\n"));
    client.world.end().await;
}

/// Leaves out the members whose examples only hint at a file, a language, or this installation's host. They are refused
/// before the rest is looked at.
pub(crate) fn without_stand_ins(mut body: Value) -> Value {
    for (parent, members) in [
        ("/saml", &["metadata", "certificate"][..]),
        ("/settings", &["publicUrl", "saml", "texts"]),
        ("/settings/passkeys", &["rpId", "origins"]),
        ("/settings/directories/any-name", &["ca"]),
        ("/settings/socialProviders/any-name/saml", &["metadata", "certificate"]),
    ] {
        if let Some(object) = body.pointer_mut(parent).and_then(Value::as_object_mut) {
            object.retain(|name, _| !members.contains(&name.as_str()));
        }
    }
    body
}

/// Each body has exactly the described members, types, required members and limits.
#[tokio::test]
async fn bodies_are_taken_and_refused_as_described() {
    let client = GeneratedClient::new().await;
    let (mut sent, mut faults) = (0, Vec::new());
    for operation in served() {
        let Some(schema) = DESCRIBED.body_of(&operation) else { continue };
        client.prepare().await;
        let full = without_stand_ins(instance(schema, Members::All));
        let mut requests = Vec::new();
        for place in places(schema, &full) {
            let field = &place.field;
            let another = with(&full, &place.pointer, place.of_another_type());
            // A name is refused as `invalid` or as `wrong_type`, by where in the document it stands.
            let code = if place.is_choice() { "" } else { "wrong_type" };
            requests.push((another, ExpectedResult::Refuse(format!("{field}: {code}"))));
            for value in place.out_of_bounds() {
                requests.push((with(&full, &place.pointer, value), ExpectedResult::Bound(field.clone())));
            }
            if place.is_closed() {
                let mut more = full.clone();
                let object = more.pointer_mut(&place.pointer).and_then(Value::as_object_mut).unwrap();
                object.insert("surprise".to_owned(), json!(1));
                let dot = if field.is_empty() { "" } else { "." };
                requests.push((more, ExpectedResult::Refuse(format!("{field}{dot}surprise: unknown_field"))));
            }
            if place.is_required && !field.is_empty() {
                let less = without(&full, &place.pointer);
                requests.push((less, ExpectedResult::Refuse(format!("{field}: required"))));
            }
            let null = with(&full, &place.pointer, Value::Null);
            let must = if place.is_nullable() {
                ExpectedResult::BeRead
            } else {
                ExpectedResult::Refuse(field.clone())
            };
            requests.push((null, must));
        }
        requests.push((instance(schema, Members::Required), ExpectedResult::BeWhole));
        requests.push((full, ExpectedResult::BeWhole));
        for (body, must) in requests {
            sent += 1;
            let answer = client.send(&operation, Members::Required, Some(&body)).await;
            if !must.holds(&answer) {
                faults.push(format!("{operation} {body}\n    must: {must:?}\n    is: {}", answer.text()));
            }
        }
    }
    assert!(faults.is_empty(), "{} of {sent}\n{}", faults.len(), faults.join("\n"));
    assert!(sent > 300, "only {sent} requests");
    client.world.end().await;
}

/// A parameter outside its limits gives 400.
#[tokio::test]
async fn parameters_outside_their_bounds_are_refused() {
    let client = GeneratedClient::new().await;
    client.prepare().await;
    let (mut sent, mut faults) = (0, Vec::new());
    for operation in served() {
        for parameter in DESCRIBED.parameters(&operation) {
            let (name, schema) = (text_of(parameter, "name"), &parameter["schema"]);
            let place = Place { pointer: name.clone(), field: name.clone(), schema, is_required: false };
            for value in place.out_of_bounds() {
                sent += 1;
                let value = value.as_str().map_or(value.to_string(), str::to_owned);
                // A path without the segment is another one.
                if value.is_empty() && parameter["in"] == "path" {
                    continue;
                }
                let bent = Some((name.clone(), value.clone()));
                let parameters = RequestParameters { members: Members::Required, bent };
                let (status, code) = client.send(&operation, parameters, None).await.refusal_or_none();
                if status != 400 || !code.starts_with("invalid_") {
                    faults.push(format!("{operation}: {name}={value} is {status} {code}"));
                }
            }
        }
    }
    assert!(faults.is_empty(), "{} of {sent}\n{}", faults.len(), faults.join("\n"));
    assert!(sent > 80, "only {sent} requests");
    client.world.end().await;
}

/// The parameters of lists that a list without them may ignore.
const NO_FILTERS: [&str; 11] = [
    "tenant_id",
    "limit",
    "cursor",
    "after",
    "wait",
    "consistency",
    "sort",
    "total",
    "summary",
    "quick",
    "count_up_to",
];

/// Judged by the response, so that a new list counts whatever its name is.
fn returns_items(operation: &Operation<'_>) -> bool {
    let schema = operation.fields.pointer("/responses/200/content/application~1json/schema");
    operation.method == "get"
        && !operation.is_public()
        && schema.is_some_and(|schema| DESCRIBED.resolved(schema)["properties"]["items"].is_object())
}

fn filters_of(list: &Operation<'_>) -> BTreeSet<String> {
    let in_query = DESCRIBED.parameters(list).into_iter().filter(|parameter| parameter["in"] == "query");
    let names = in_query.map(|parameter| text_of(parameter, "name"));
    names.filter(|name| !NO_FILTERS.contains(&name.as_str())).collect()
}

/// A list that ignored a filter would return all items with 200.
#[tokio::test]
async fn every_list_has_or_refuses_the_filters_of_all_lists() {
    let client = GeneratedClient::new().await;
    client.prepare().await;
    let lists: Vec<_> = served().filter(returns_items).collect();
    let filters: BTreeSet<String> = lists.iter().flat_map(filters_of).collect();
    assert!(lists.len() > 25 && filters.contains("organization"), "{} lists with {filters:?}", lists.len());
    let mut faults = Vec::new();
    for list in &lists {
        let token = client.token(list).await.unwrap();
        let target = RequestParameters::from(Members::Required).target(list);
        for filter in filters.difference(&filters_of(list)) {
            let response = client.world.get(&format!("{target}&{filter}=x"), &token).await;
            if response.refusal_or_none().1 != "invalid_parameter"
                || !response.text().contains(filter.as_str())
            {
                faults.push(format!("{list} with {filter}: {}", response.text()));
            }
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    client.world.end().await;
}
