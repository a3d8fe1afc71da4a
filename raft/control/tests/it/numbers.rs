//! Nodes of the releases up to format 8 change the last digit of some fractions when they read them. A fraction in a replicated
//! document would then make their state differ.

use hellojohn_control::documents::{Client, SchemaSide, Schemas, Scope, Tenant};
use serde_json::json;

#[test]
fn the_documents_have_only_whole_numbers() {
    for side in [SchemaSide::Answer, SchemaSide::Patch] {
        let (mut named, mut tenant, mut client) = (Schemas::default(), json!({}), json!({}));
        Tenant::describe(side, &mut named).extend(&mut tenant);
        Client::describe(side, &mut named).extend(&mut client);
        let schemas = json!([tenant, client, schemars::schema_for!(Scope), named.0]).to_string();
        assert!(schemas.contains(r#""integer""#));
        for form in [r#""type":"number""#, r#""type":["number""#] {
            assert!(!schemas.contains(form), "store the number as a text");
        }
    }
}
