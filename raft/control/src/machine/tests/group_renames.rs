//! A rename of a group changes every reference to it.

use serde_json::json;

use super::support::{ACME, raised};
use crate::Reject;
use crate::format::CLAIMS_FORMAT;

#[test]
fn every_reference_follows_a_renamed_group() {
    let mut machine = raised(&[CLAIMS_FORMAT]);
    let settings = json!({"groups": {"staff": {"default": true}, "all": {"roles": ["staff"]}},
        "logins": {"twoFactorRoles": ["staff"]}, "scimSources": {"hr": {"groupRoles": {"A": "staff"}}}});
    machine.tenant(ACME, json!({"settings": settings}));
    let saml = json!({"entity_id": "app", "acs_urls": ["https://app.example/acs"], "role_attributes": {"level": {"staff": "Owner"}}});
    let client = json!({"access": {"allow": ["staff"]}, "visible_groups": ["staff"], "two_factor_roles": ["staff"],
        "claims": {"level": "by_role:staff=Owner,*=Guest"}, "saml": saml});
    machine.client("web", client, 1);

    let rename = json!({"settings": {"groups": {"crew": {"renamedFrom": "staff"}}}});
    let (tenant, _) = machine.tenant(ACME, rename.clone());
    assert_eq!(json!(tenant.settings).to_string().matches("staff").count(), 1);
    assert_eq!(tenant.default_groups(), ["crew"]);
    assert_eq!(Vec::from_iter(tenant.with_included_roles(["staff"])), ["crew"]);
    let client = json!(*machine.client("web", json!({}), 1).0).to_string();
    assert_eq!(["staff", "crew"].map(|name| client.matches(name).count()), [0, 5]);
    assert_eq!(machine.tenant(ACME, rename).0.revision, tenant.revision);

    let refused = machine.try_tenant(ACME, json!({"settings": {"logins": {"twoFactorRoles": ["staff"]}}}));
    assert!(
        matches!(&refused, Err(Reject::Invalid { errors }) if errors[0].code == "renamed_group"),
        "{refused:?}"
    );
}
