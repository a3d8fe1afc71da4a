//! The SAML applications that `--for` knows. They follow their vendors' guides, and none was run against the real product.

use serde_json::{Map, Value, json};

use super::{ProviderMetadata, text_at};

/// The client of a SAML application, and what to enter there.
#[derive(Debug)]
pub struct SamlPreset {
    /// What `--for` calls it.
    pub name: &'static str,
    pub title: &'static str,
    /// An example of `--url`; empty if it needs none.
    pub url: &'static str,
    /// The client's `saml` for this URL.
    saml: fn(&str) -> Value,
    /// May name `<url>`, `<client>`, the tenant's `<base>` URL and its `<certificate>`.
    steps: &'static str,
}

pub static SAML_PRESETS: [SamlPreset; 5] = [
    SamlPreset {
        name: "aws",
        title: "AWS IAM",
        url: "",
        saml: |_| {
            json!({
                "entity_id": "urn:amazon:webservices",
                "acs_urls": ["https://signin.aws.amazon.com/saml"],
                "attributes": {"https://aws.amazon.com/SAML/Attributes/RoleSessionName": "email"},
            })
        },
        steps: r#"1. In IAM, add a SAML identity provider with the file from <base>/saml/metadata
2. Create IAM roles that trust this provider.
3. Give a group its IAM role by running this command again with:
   --saml '{"role_attributes":{"https://aws.amazon.com/SAML/Attributes/Role":{"GROUP":"ROLE-ARN,PROVIDER-ARN"}}}'
4. Users log in at <base>/saml/start/<client>"#,
    },
    SamlPreset {
        name: "aws-identity-center",
        title: "AWS IAM Identity Center",
        url: "https://us-east-1.signin.aws.amazon.com/platform/saml/acs/ID",
        saml: |url| json!({"acs_urls": [url], "name_id": "email", "default_attributes": false}),
        steps: "1. In Settings, change the identity source to an external identity provider.
2. Upload the file from <base>/saml/metadata
3. Create each user there, with the email address as the username.",
    },
    SamlPreset {
        name: "gitlab-saml",
        title: "GitLab with SAML",
        url: "https://gitlab.example.com",
        saml: |url| {
            json!({
                "entity_id": url,
                "acs_urls": [format!("{url}/users/auth/saml/callback")],
                "attributes": {"email": "email", "name": "name", "username": "username", "groups": "roles"},
            })
        },
        steps: "# /etc/gitlab/gitlab.rb
gitlab_rails['omniauth_allow_single_sign_on'] = ['saml']
gitlab_rails['omniauth_providers'] = [{
  name: 'saml',
  groups_attribute: 'groups',
  args: {
    issuer: '<url>',
    assertion_consumer_service_url: '<url>/users/auth/saml/callback',
    idp_sso_target_url: '<base>/saml/sso',
    name_identifier_format: 'urn:oasis:names:tc:SAML:2.0:nameid-format:persistent',
    attribute_statements: { nickname: ['username'] },
    upstream_two_factor_authn_contexts: ['https://refeds.org/profile/mfa'],
    idp_cert: '<certificate>'
  }
}]",
    },
    SamlPreset {
        name: "google-workspace",
        title: "Google Workspace",
        url: "https://accounts.google.com/samlrp/ID",
        saml: |url| {
            json!({
                "entity_id": url,
                "acs_urls": [format!("{url}/acs")],
                "name_id": "email",
                "default_attributes": false,
            })
        },
        steps: "# The SAML profile in \"SSO with third-party IdP\"
IdP entity ID      <base>/saml/metadata
Sign-in page URL   <base>/saml/sso
Sign-out page URL  <base>/oauth2/logout
Verification certificate:
<certificate>",
    },
    SamlPreset {
        name: "salesforce",
        title: "Salesforce",
        url: "https://example.my.salesforce.com",
        saml: |url| {
            json!({
                "entity_id": url,
                "acs_urls": [url],
                "name_id": "email",
                "attributes": {"amr": "amr"},
            })
        },
        steps: "1. In Single Sign-On Settings, enable SAML, and add the metadata URL <base>/saml/metadata
2. Set the entity ID to <url>
3. Choose the Federation ID as identity type, and enter each user's email address as their Federation ID.",
    },
];

impl SamlPreset {
    /// The fields of its client. The `given` ones override the preset, also one by one within `saml`.
    pub fn client(&self, url: &str, mut given: Map<String, Value>) -> Map<String, Value> {
        given.entry("name").or_insert_with(|| self.title.into());
        let saml = given.entry("saml").or_insert_with(|| json!({}));
        if let (Some(saml), Value::Object(preset)) = (saml.as_object_mut(), (self.saml)(url)) {
            for (name, value) in preset {
                saml.entry(name).or_insert(value);
            }
        }
        given
    }

    /// What to enter there. `tenant` is given as the API shows it.
    pub fn instructions(
        &self,
        url: &str,
        client: &str,
        tenant: &Value,
        provider: &ProviderMetadata,
    ) -> String {
        let saml = &tenant["settings"]["saml"];
        let certificate = text_at(&saml["keys"][text_at(saml, "/activeKey")], "/certificate");
        let values = [
            ("<url>", url),
            ("<client>", client),
            ("<base>", provider.endpoints.as_str()),
            ("<certificate>", certificate.trim()),
        ];
        values.into_iter().fold(self.steps.to_owned(), |text, (name, value)| {
            text.replace(name, &value.replace(|c: char| c.is_control() && c != '\n', ""))
        })
    }
}

#[cfg(test)]
mod tests {
    use hellojohn_control::documents::{Client, ClientPatch};
    use hellojohn_control::{ClientId, FORMAT, Timestamp};

    use super::*;

    #[test]
    fn every_saml_preset_has_a_valid_client_and_is_in_the_manual() {
        for preset in &SAML_PRESETS {
            let given = Map::from_iter([("saml".to_owned(), json!({"entity_id": "own"}))]);
            let patch: ClientPatch = serde_json::from_value(preset.client(preset.url, given).into()).unwrap();
            let client = Client::new(
                uuid::Uuid::nil(),
                ClientId::parse(preset.name).unwrap(),
                Timestamp::from_secs(0),
            );
            assert_eq!(client.merged(&patch, FORMAT).unwrap().saml.unwrap().entity_id, "own");
            assert!(
                include_str!("../../../docs/connect/applications.md")
                    .contains(&format!("| `{}` |", preset.name))
            );
        }
    }
}
