//! Forms of the console that change tenants, clients, scopes and providers.

use hellojohn_control::documents::{
    Client, Directory, MemberSchemas, SchemaSide, Schemas, ScimSource, SocialProvider, Tenant,
};
use serde_json::{Value, json};

use super::{ROOT, VisitedPage};
use crate::registration::hook::HOOK_SECRET;
use crate::world::World;
use crate::world::page_browser::PageBrowser;

const WEB: &str = "/tenants/acme/applications/web";

/// Path and schema of every member that a patch can set, down to those that are no objects.
fn members(describe: fn(SchemaSide, &mut Schemas) -> MemberSchemas) -> Vec<(String, Value)> {
    let (mut schemas, mut root) = (Schemas::default(), json!({}));
    describe(SchemaSide::Patch, &mut schemas).extend(&mut root);
    let resolved = |schema: &Value| {
        let schema = schema.pointer("/anyOf/0").unwrap_or(schema);
        let name = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next());
        name.and_then(|name| schemas.0.get(name)).unwrap_or(schema).clone()
    };
    let (mut open, mut found) = (vec![(String::new(), root)], Vec::new());
    while let Some((path, mut schema)) = open.pop() {
        if let Some(members) = schema["properties"].as_object() {
            open.extend(members.iter().map(|(name, member)| (format!("{path}.{name}"), resolved(member))));
        } else if ![
            "Set",
            "socialProviders",
            "directories",
            "scimSources",
            "setupLinks",
            ".settings.apis",
            ".settings.attributes",
            ".settings.groups",
            ".settings.webhooks",
            ".settings.provisioning",
            ".settings.texts",
            ".access.allow",
            ".access.contact",
            ".exclude_organization_accounts",
            ".visible_groups",
        ]
        .iter()
        .any(|end| path.ends_with(end))
        {
            schema["items"] = resolved(&schema["items"]);
            found.push((path[1..].to_owned(), schema));
        }
    }
    found.sort_by(|one, other| one.0.cmp(&other.0));
    found
}

/// Texts to try for a member, from its schema.
fn candidates(schema: &Value) -> Vec<String> {
    let of = |schema: &Value| {
        let listed = schema["enum"].as_array().cloned().unwrap_or_default();
        [listed, ["example", "minimum", "maximum"].map(|name| schema[name].clone()).into()].concat()
    };
    let others = [json!(true), json!(false), json!("email"), json!("roles"), json!("https://old.example")];
    let all = [of(schema), of(&schema["items"]), others.into()]
        .concat()
        .into_iter()
        .filter(|value| !value.is_null());
    all.map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned)).collect()
}

/// Members that need a value of their own, or other members with them.
fn special(path: &str, is_client: bool, world: &World) -> Vec<(&'static str, String)> {
    let pairs = |pairs: &[(&'static str, &str)]| {
        pairs.iter().map(|(name, value)| (*name, (*value).to_owned())).collect()
    };
    let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
    let certificate =
        rcgen::CertificateParams::new(["idp.example".to_owned()]).unwrap().self_signed(&key).unwrap().pem();
    let metadata = |role: &str, service: &str, binding: &str| {
        let base64: String = certificate.lines().filter(|line| !line.starts_with('-')).collect();
        format!(
            r#"<EntityDescriptor xmlns="urn:oasis:names:tc:SAML:2.0:metadata" entityID="new"><{role}
            protocolSupportEnumeration="urn:oasis:names:tc:SAML:2.0:protocol"><KeyDescriptor><KeyInfo xmlns="http://www.w3.org/2000/09/xmldsig#">
            <X509Data><X509Certificate>{base64}</X509Certificate></X509Data></KeyInfo></KeyDescriptor><{service} index="0"
            Binding="urn:oasis:names:tc:SAML:2.0:bindings:HTTP-{binding}" Location="https://new.example"/></{role}></EntityDescriptor>"#
        )
    };
    match path {
        "saml.acs_indexes" => {
            pairs(&[("saml.acs_indexes.0.key", "1"), ("saml.acs_indexes.0.value", "https://old.example")])
        }
        "saml.certificate" => pairs(&[("saml.certificate", &certificate)]),
        "saml.metadata" if is_client => {
            pairs(&[("saml.metadata", &metadata("SPSSODescriptor", "AssertionConsumerService", "POST"))])
        }
        "saml.metadata" => {
            pairs(&[("saml.metadata", &metadata("IDPSSODescriptor", "SingleSignOnService", "Redirect"))])
        }
        "settings.terms.url" => pairs(&[("settings.terms.version", "1")]),
        "settings.terms.version" => pairs(&[("settings.terms.url", "https://old.example")]),
        "settings.hooks.password.url" => pairs(&[("settings.hooks.password.secret", HOOK_SECRET)]),
        "settings.hooks.password.secret" => pairs(&[("settings.hooks.password.url", "https://old.example")]),
        "settings.hooks.registration.url" => pairs(&[("settings.hooks.registration.secret", HOOK_SECRET)]),
        "settings.hooks.registration.secret" => {
            pairs(&[("settings.hooks.registration.url", "https://old.example")])
        }
        "settings.hooks.registration.onFailure" => pairs(&[
            ("settings.hooks.registration.url", "https://old.example"),
            ("settings.hooks.registration.secret", HOOK_SECRET),
        ]),
        "settings.hooks.claims.url" => pairs(&[("settings.hooks.claims.secret", HOOK_SECRET)]),
        "settings.hooks.claims.secret" => pairs(&[("settings.hooks.claims.url", "https://old.example")]),
        "settings.hooks.claims.onFailure" => pairs(&[
            ("settings.hooks.claims.url", "https://old.example"),
            ("settings.hooks.claims.secret", HOOK_SECRET),
        ]),
        "settings.botProtection.kind" => pairs(&[
            ("settings.botProtection.siteKey", "site"),
            ("settings.botProtection.secretKey", "secret"),
        ]),
        "settings.passkeys.rpId" => pairs(&[("settings.passkeys.rpId", "id.example")]),
        "settings.userStore.dsn" => pairs(&[("settings.userStore.dsn", &world.db.dsn())]),
        "jwks" => pairs(&[("jwks.pem", &certificate), ("token_endpoint_auth_method", "private_key_jwt")]),
        "settings.workloadIssuers" => pairs(&[
            ("settings.workloadIssuers.0.key", "cluster"),
            ("settings.workloadIssuers.1.key", "new"),
            ("settings.workloadIssuers.1.value.url", "https://new.example"),
            ("settings.workloadIssuers.1.value.jwks.pem", &certificate),
        ]),
        "workload.issuer" | "workload.subject" | "workload.claims" => {
            pairs(&[("workload.issuer", "cluster"), ("workload.subject", "pod")])
        }
        "ssoEnforced" => pairs(&[("organization", "org_0123456789abcdef0123456789abcdef")]),
        "claim_sources" => pairs(&[("claim_sources.0.key", "email")]),
        "proxy.headers" => pairs(&[("proxy.headers.0.key", "X-Team")]),
        "default_scopes" => pairs(&[("scopes", "email")]),
        "client_type" => pairs(&[("client_type", "public"), ("grant_types", "authorization_code")]),
        "attributes" => pairs(&[("attributes.0.key", "department")]),
        "subjectMember" => pairs(&[("kind", "oauth2"), ("issuer", "")]),
        "settings.sms.kind" => pairs(&[("settings.sms.secret", "secret")]),
        "nativeClientIds" => pairs(&[("kind", "google"), ("issuer", "")]),
        "teamId" | "keyId" => {
            pairs(&[("kind", "apple"), ("issuer", ""), ("teamId", "A1B2C3D4E5"), ("keyId", "F6G7H8J9K0")])
        }
        _ => Vec::new(),
    }
}

/// The page of a field that its document's own page lacks.
fn other_page(path: &str) -> Option<&'static str> {
    let of_mfa = ["require.", "logins.requireMfa", "logins.twoFactorRoles", "logins.mailCodeAfterPassword"];
    if of_mfa.iter().any(|start| path.starts_with(&format!("settings.{start}"))) {
        return Some("/tenants/acme/mfa");
    }
    match path.strip_prefix("settings.")?.split('.').next()? {
        "branding" => Some("/tenants/acme/look"),
        "publicUrl" => Some("/tenants/acme/domain"),
        "botProtection" | "logins" | "passkeys" | "registrationDomains" | "selfRegistration" => {
            Some("/tenants/acme/logins")
        }
        _ => None,
    }
}

/// What makes a service the kind of application that shows this field.
fn kind_with(path: &str) -> Value {
    match path.split('.').next().unwrap() {
        "admin_role" | "jwks" | "saml" | "service_claims" | "service_roles" | "workload" => json!({}),
        "metadata_url" | "open_registration" => {
            json!({"client_type": "public", "grant_types": ["authorization_code"], "require_pkce": true})
        }
        "factor_api" => json!({"grant_types": ["authorization_code"], "first_party": true}),
        "organizations" => json!({"organizations": "optional"}),
        "proxy" => json!({"proxy": {"origins": ["https://site.example"]}}),
        _ => json!({"grant_types": ["authorization_code"], "resources": ["https://other.example"]}),
    }
}

async fn find_page_of_application(browser: &mut PageBrowser<'_>, path: &str) -> &'static str {
    let pages = [
        "/tenants/acme/applications/app",
        "/tenants/acme/applications/app/tokens",
        "/tenants/acme/applications/app/protocol",
        "/tenants/acme/applications/app/login",
        "/tenants/acme/applications/app/branding",
        "/tenants/acme/applications/app/exceptions/settings",
    ];
    for page in pages {
        if browser.visit(page).await.text().contains(&format!(" name=\"was.{path}\"")) {
            return page;
        }
    }
    "/tenants/acme/mfa/applications/app"
}

/// Types a text into a field, or into the first row of a map. A duration is in its stored unit.
fn typed(form: &VisitedPage, path: &str, text: &str) -> Vec<(String, String)> {
    let mut fields = vec![(format!("unit.{path}"), String::new()), ("new_issuer".to_owned(), "1".to_owned())];
    fields.extend(["1", text].map(|role| (format!("new.{role}"), "role".to_owned())));
    let mut name = path.to_owned();
    while form.text().contains(&format!(" name=\"{name}.0.key\"")) {
        fields.push((format!("{name}.0.key"), "1".to_owned()));
        name.push_str(".0.value");
    }
    fields.extend((path != "jwks").then(|| (name, text.to_owned())));
    fields
}

#[tokio::test]
async fn every_declared_member_can_be_seen_and_changed() {
    let world = World::with_console().await;
    let ((mut root, _), admin) = (world.in_console("local", ROOT).await, world.root());
    let oauth = json!({"tokenUrl": "https://old.example", "clientId": "old"});
    let smtp = json!({"host": "old.example", "from": "old@old.example", "username": "old", "oauth": oauth});
    let corp = json!({"kind": "oidc", "issuer": "https://old.example", "clientId": "old",
        "authorizationEndpoint": "https://old.example/a", "tokenEndpoint": "https://old.example/t", "userinfoEndpoint": "https://old.example/u"});
    let sms = json!({"url": "https://old.example", "account": "old", "from": "old"});
    let tenant = json!({"settings": {"smtp": smtp, "sms": sms, "socialProviders": {"corp": corp}}});
    let by_saml = json!({"kind": "saml", "saml": {"metadataUrl": "https://old.example"}});
    let application = json!({"saml": {"entity_id": "old", "acs_urls": ["https://old.example"]}});
    let client =
        json!({"client_type": "confidential", "grant_types": ["client_credentials"], "providers": []});
    world
        .put_tenant(
            "acme",
            json!({"settings": {"workloadIssuers": {"cluster": {"url": "https://old.example"}}}}),
        )
        .await;
    let mut missed = Vec::new();
    for (members, page, api, pointer) in [
        (members(Client::describe), "/tenants/acme/applications/app", "/clients/app", ""),
        (
            members(SocialProvider::describe),
            "/tenants/acme/providers/corp",
            "",
            "/settings/socialProviders/corp",
        ),
        (members(Tenant::describe), "/tenants/acme", "", ""),
    ] {
        let read = async || world.get(&format!("/v1/admin/tenants/acme{api}"), &admin).await.json();
        for (path, schema) in members {
            match (api, pointer) {
                ("", "") => {
                    let settings = json!({"smtp": null, "sms": null, "passkeys": null, "saml": null, "budgets": null, "terms": null, "hooks": null, "botProtection": null});
                    world.put_tenant("acme", json!({"settings": settings})).await;
                }
                ("", _) => {
                    world.put_tenant("acme", json!({"settings": {"socialProviders": {"corp": null}}})).await;
                }
                _ => drop(world.ask("DELETE", "/v1/admin/tenants/acme/clients/app", &admin, json!({})).await),
            }
            world.put_tenant("acme", tenant.clone()).await;
            world.put_client("acme", "app", client.clone()).await;
            if !api.is_empty() {
                world.put_client("acme", "app", kind_with(&path)).await;
            }
            if path == "settings.passkeys.origins" {
                world.give_domain("acme").await;
            }
            if path.starts_with("saml.") {
                world.put_client("acme", "app", application.clone()).await;
            }
            if path.starts_with("saml.") && api.is_empty() {
                for corp in [&Value::Null, &by_saml] {
                    world.put_tenant("acme", json!({"settings": {"socialProviders": {"corp": corp}}})).await;
                }
            }
            let value_in = |document: Value| {
                // Metadata is not kept, and sets other members.
                let shown = if path == "saml.metadata" { "saml.certificate" } else { &path };
                let at = format!("{pointer}/{}", shown.replace('.', "/"));
                document.pointer(&at).or(document.pointer(&format!("{at}Set"))).cloned()
            };
            let (before, special, mut last) =
                (value_in(read().await), special(&path, !api.is_empty(), &world), String::new());
            let page = other_page(&path).unwrap_or(page);
            let page = if api.is_empty() {
                page
            } else {
                Box::pin(find_page_of_application(&mut root, &path)).await
            };
            for text in candidates(&schema) {
                let form = root.visit(page).await;
                form.says(200, &format!(" name=\"was.{path}\""));
                let typed = typed(&form, &path, &text);
                let typed = typed.iter().map(|(name, value)| (&**name, &**value));
                let fields: Vec<_> =
                    special.iter().map(|(name, value)| (*name, &**value)).chain(typed).collect();
                let answer = root.send_to(page, &form, &fields).await;
                if last.is_empty() {
                    last = answer
                        .text()
                        .split("role=\"alert\"")
                        .nth(1)
                        .unwrap_or_default()
                        .chars()
                        .take(300)
                        .collect();
                }
                if value_in(read().await) != before {
                    break;
                }
            }
            if value_in(read().await) == before {
                missed.push(format!("{path}: {last}"));
            }
            if path == "settings.passkeys.origins" {
                world.set(json!({"passkeys": null, "publicUrl": null, "branding": null})).await;
            }
        }
    }
    assert_eq!(missed, [""; 0]);
    world.end().await;
}

#[tokio::test]
async fn a_new_tenant_refuses_strangers_and_predictable_passwords() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    root.fill_in("/tenants", &[("slug", "globex")]).await.says(200, "The tenant is ready");
    let tenant = world.get("/v1/admin/tenants/globex", &world.root()).await.json();
    assert_eq!(tenant["settings"]["selfRegistration"], false);
    assert_eq!(tenant["settings"]["passwordPolicy"]["refusePredictable"], true);
    world.end().await;
}

#[tokio::test]
async fn settings_that_are_probably_not_meant_get_a_warning() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    root.visit(WEB).await.says(200, "Anyone can register");
    root.fill_in("/tenants/acme/logins", &[("settings.selfRegistration", "false")]).await;
    let everybody = [("settings.logins.twoFactorRoles", "*"), ("new.*", "role")];
    root.fill_in("/tenants/acme/mfa", &everybody).await.says(200, "“*” doesn't match any user");
    let page = root.fill_in(&format!("{WEB}/login"), &[("providers", "gogle")]).await;
    page.says(200, "“gogle” isn't a login method");
    assert!(!page.text().contains("Anyone can register"));
    world.end().await;
}

#[tokio::test]
async fn a_simultaneous_change_is_a_conflict_that_loses_nothing() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let form = root.visit(WEB).await;
    world.put_client("acme", "web", json!({"name": "Theirs <b>"})).await;
    let mine = [("name", "web"), ("redirect_uris", " https://a.example/cb\r\n\r\nhttps://b.example/cb\r\n")];
    let conflict = root.send_to(WEB, &form, &mine).await;
    conflict.says(412, "Another administrator changed this to: <code>Theirs &lt;b&gt;");
    conflict.says(412, "b.example");
    root.send_to(WEB, &conflict, &[("name", "Theirs <b>"), mine[1]])
        .await
        .says(200, "Your changes are saved");
    let client = world.get("/v1/admin/tenants/acme/clients/web", &world.root()).await.json();
    assert_eq!(client["name"], "Theirs <b>");
    assert_eq!(client["redirect_uris"], json!(["https://a.example/cb", "https://b.example/cb"]));
    world
        .put_client(
            "acme",
            "web",
            json!({"claim_sources": {"email": {"a": "roles", "b": "roles"}, "profile": {"c": "roles"}}}),
        )
        .await;
    let fewer = json!({"email": {"a": "roles"}});
    root.fill_in(
        &format!("{WEB}/tokens"),
        &[("remove.claim_sources.0.value.1", "1"), ("claim_sources.1.key", "")],
    )
    .await
    .says(200, "Your changes are saved");
    assert_eq!(
        world.get("/v1/admin/tenants/acme/clients/web", &world.root()).await.json()["claim_sources"],
        fewer
    );
    root.fill_in("/tenants/acme/connect/service", &[("client_id", "web")]).await.says(412, "already in use");
    root.fill_in("/tenants", &[("slug", "acme")]).await.says(412, "already in use");
    world.end().await;
}

#[tokio::test]
async fn secrets_are_shown_once_and_never_come_back_in_a_form() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let smtp = [
        ("settings.smtp.host", "mail.example"),
        ("settings.smtp.password", "hunter2"),
        ("settings.smtp.port", "x"),
    ];
    let refused = root.fill_in("/tenants/acme", &smtp).await;
    refused.says(422, "We kept what you entered");
    let saved =
        root.fill_in("/tenants/acme", &[smtp[0], smtp[1], ("settings.smtp.from", "a@acme.example")]).await;
    saved.says(200, "Leave blank to keep the current secret");
    assert!(!refused.text().contains("hunter2") && !saved.text().contains("hunter2"));
    let removed = root
        .fill_in("/tenants/acme", &[("settings.smtp.host", "other.example"), ("remove.settings.smtp", "1")])
        .await;
    assert!(
        removed.answer.status == 200 && !removed.text().contains("Leave blank to keep the current secret")
    );

    for (kind, has_secret) in [("web", true), ("spa", false), ("mobile", false), ("service", true)] {
        let fields = [
            ("client_id", &*format!("my-{kind}")),
            ("url", "https://app.example/callback"),
            ("who", "everybody"),
        ];
        let made = root.fill_in(&format!("/tenants/acme/connect/{kind}"), &fields).await;
        made.says(200, "is registered");
        assert_eq!(made.text().contains("You won't be able to see"), has_secret, "{kind}");
    }
    root.fill_in("/tenants/acme/do/new_secret?of=my-web", &[]).await.says(200, "You won't be able to see");
    root.visit("/tenants/acme/applications")
        .await
        .says(200, "Old secret expires <time datetime=\"2027-01-16");
    world.end().await;
}

#[tokio::test]
async fn scopes_people_and_events_are_managed_in_the_readers_language() {
    const SCOPE: &str = "/tenants/acme/scopes/orders:read";
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let scope = [("name", "orders:read"), ("description", "See orders"), ("claims", "email")];
    root.fill_in("/tenants/acme/scopes?new=1", &scope).await.says(200, "See orders");
    root.fill_in("/tenants/acme/scopes?new=1", &scope).await.says(422, "already in use");
    root.fill_in(SCOPE, &[("claim_sources.0.key", "teams"), ("claim_sources.0.value", "roles")])
        .await
        .says(200, "See orders");
    let form = root.visit(SCOPE).await;
    form.says(200, "value=\"teams\"");
    form.says(200, "name=\"claims\" value=\"email\"");
    assert!(!root.fill_in(SCOPE, &[("remove", "1")]).await.text().contains("See orders"));

    root.fill_in("/tenants/acme/invite", &[("emails", " Ann@example.com ")])
        .await
        .says(200, "There is no mail server");
    let ann = root.visit("/tenants/acme/people?q=ann").await.after("name=\"row.");
    let person = format!("/tenants/acme/people/{ann}");
    root.fill_in(&person, &[("add", "Domain Admins"), ("new.Domain Admins", "role")])
        .await
        .says(200, "<strong>Domain Admins");
    let names = [("email", "Ann@example.com"), ("given_name", ""), ("family_name", "<i>Lee")];
    let named = root.fill_in(&person, &names).await;
    named.says(200, ">&lt;i&gt;Lee");
    named.says(200, r#"portrait" data-letter="&lt;""#);
    assert!(named.text().find(r#"id="family_name""#) < named.text().find(r#"id="email""#));

    let csv =
        root.visit("/audit/download?tenant_id=acme&action=user.roles&from=2027-01-15T08:00&format=csv").await;
    assert_eq!(csv.text().lines().count(), 2, "{}", csv.text());
    root.visit("/audit?from=yesterday").await.says(400, "RFC 3339");
    root.language = "es-AR";
    root.visit(&person).await.says(200, "Deshabilitar cuenta");
    world.end().await;
}

#[tokio::test]
async fn directories_scim_sources_and_setup_links_are_made_and_their_tokens_shown_once() {
    let world = World::with_console().await;
    let (mut root, _) = world.in_console("local", ROOT).await;
    let directory =
        [("server", "ldaps://dc.corp.example"), ("baseDn", "dc=corp"), ("bindPassword", "hunter2")];
    let saved = root.fill_in("/tenants/acme/directories/corp", &directory).await;
    saved.says(200, "ldaps:");
    assert!(!saved.text().contains("hunter2"));
    for (page, shown) in
        [("/tenants/acme/scim/entra", "scim"), ("/tenants/acme/setup_links/other", "setup?token=")]
    {
        let made = root.fill_in(page, &[("domains", "other.example")]).await;
        made.says(200, "You won't be able to see");
        made.says(200, shown);
        assert!(!root.visit(page).await.text().contains("You won't be able to see"));
    }
    let list = root.visit("/tenants/acme/logins").await;
    for kind in ["LDAP directory", "SCIM source", "Setup link"] {
        list.says(200, &format!("<span>{kind}"));
    }
    // No section takes the fields that the others leave out.
    for (members, page) in [
        (members(Directory::describe), "/tenants/acme/directories/corp"),
        (members(ScimSource::describe), "/tenants/acme/scim/entra"),
    ] {
        let form = root.visit(page).await;
        for (path, _) in members {
            form.says(200, &format!(" name=\"was.{path}\""));
        }
    }
    world.end().await;
}
