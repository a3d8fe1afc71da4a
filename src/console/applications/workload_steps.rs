//! The lines with which a workload gets its platform's token and uses it.

use hellojohn_control::documents::Client;
use hellojohn_domain::applications::ApplicationValues;

use crate::frame::visit::Visit;

const GITHUB_JOB: &str = "permissions: {id-token: write, contents: read}";
const GITHUB_TOKEN: &str = r#"HELLOJOHN_WORKLOAD_TOKEN=$(curl -fsS -H "Authorization: Bearer $ACTIONS_ID_TOKEN_REQUEST_TOKEN" \
  "$ACTIONS_ID_TOKEN_REQUEST_URL&audience=<issuer>" | jq -er .value)
"#;
const GITLAB_JOB: &str = r#"timeout: 10m
id_tokens:
  HELLOJOHN_WORKLOAD_TOKEN: {aud: "<issuer>"}"#;
const POD: &str = r#"volumes:
  - name: hellojohn
    projected:
      sources:
        - serviceAccountToken: {path: token, audience: "<issuer>", expirationSeconds: 600}
# In its container:
volumeMounts:
  - {name: hellojohn, mountPath: /var/run/hellojohn}"#;
const POD_TOKEN: &str = "HELLOJOHN_WORKLOAD_TOKEN=$(cat /var/run/hellojohn/token)\n";
const OTHER_TOKEN: &str =
    "# Set HELLOJOHN_WORKLOAD_TOKEN to a token of the platform with the audience <issuer>\n";

const ADMINISTER: &str = "export HELLOJOHN_WORKLOAD_TOKEN HELLOJOHN_ADMIN_URL=<admin-url>
export HELLOJOHN_TENANT_ID=<tenant> HELLOJOHN_CLIENT_ID=<client>
hellojohn admin clients list --tenant <tenant>";
const GET_ACCESS_TOKEN: &str = r#"ACCESS_TOKEN=$(curl -fsS <token> \
  -d grant_type=client_credentials -d client_id=<client> \
  -d client_assertion_type=urn:ietf:params:oauth:client-assertion-type:jwt-bearer \
  -d "client_assertion=$HELLOJOHN_WORKLOAD_TOKEN" | jq -er .access_token)"#;

/// Each place with its lines. The client does not store its platform, so the bound claims have to tell.
pub(crate) fn workload_steps(
    visit: &Visit,
    client: &Client,
    values: &ApplicationValues<'_>,
) -> Vec<(&'static str, String)> {
    let Some(workload) = &client.workload else { return Vec::new() };
    let subject = workload.subject.as_deref().unwrap_or_default();
    let has = |claim: &str| workload.claims.contains_key(claim);
    let (preparation, get_token) = if subject.starts_with("system:serviceaccount:") {
        (Some(("the pod's spec", POD)), POD_TOKEN)
    } else if has("repository_id") || has("repository_owner_id") {
        (Some(("the job of the GitHub workflow", GITHUB_JOB)), GITHUB_TOKEN)
    } else if has("project_id") || has("namespace_id") {
        (Some(("the job in .gitlab-ci.yml", GITLAB_JOB)), "")
    } else {
        (None, OTHER_TOKEN)
    };
    // A tenant's own domain does not serve the admin API.
    let admin_url = visit.app().settings.server.public_url.to_string();
    let use_token = if client.admin_role.is_some() { ADMINISTER } else { GET_ACCESS_TOKEN };
    let script =
        [get_token, use_token].concat().replace("<admin-url>", &admin_url).replace("<tenant>", &visit.slug);
    let mut steps = Vec::from_iter(preparation.map(|(place, lines)| (place, values.fill(lines))));
    steps.push(("the workload's script", values.fill(&script)));
    steps
}
