//! Well-known applications: the document of their client, and what to enter there. `--for` and the console offer them.
//!
//! These are presets. `src/service/tokens/` fills the claims, SAML attributes and headers that an application receives.

pub mod client_kind;
pub mod client_secret;
mod files;
mod proxy_presets;
mod saml_presets;
pub mod start_url;
pub mod usual_scopes;

use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::{Map, Value, json};

use self::files::{OIDC_FILES, load};
pub use self::proxy_presets::{PROXY_PRESETS, PROXY_SCOPES, ProxyPreset, proxy_client};
pub use self::saml_presets::{SAML_PRESETS, SamlPreset};

/// Stands for a client's secret that is not known here.
pub const SECRET: &str = "YOUR-SECRET";

/// The claims by which applications know users, by scope.
const CLAIMS: [(&str, &str); 4] = [
    ("openid", "sub"),
    ("profile", "preferred_username name given_name family_name"),
    ("email", "email email_verified"),
    ("roles", "roles"),
];

/// The applications that `--for`, the console and `docs/connect/applications.md` know.
pub static APPLICATIONS: LazyLock<Vec<Application>> =
    LazyLock::new(|| load(OIDC_FILES, |preset, steps| Application { steps, ..preset }));

/// An application that this program knows how to connect.
///
/// Texts may name values: `<url>` of the application, `<client>`, `<secret>`, `<issuer>` and
/// `<issuer-host>`, the endpoints `<authorize>`, `<token>`, `<userinfo>` and `<logout>`, and the client's scopes as
/// `<scopes>`, with commas as `<scopes,>`, and each in double quotes as `<"scopes">`.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Application {
    /// What `--for` calls it.
    pub name: &'static str,
    /// Its display name.
    pub title: &'static str,
    /// Its heading in the console.
    pub category: &'static str,
    /// One of the console's icons.
    pub icon: &'static str,
    /// The release that logged users in with these lines; `None` if they follow its documentation alone.
    pub tested_with: Option<&'static str>,
    /// An example of its address.
    pub url: &'static str,
    /// Whether it cannot keep a secret.
    pub public: bool,
    /// Set for an MCP agent. Its redirect URIs are listed too, so that a login needs no fetch of a document.
    pub agent: Option<AgentIdentity>,
    /// The grants that it uses, if they are not the default ones.
    pub grant_types: Vec<&'static str>,
    /// Where it wants authorization responses.
    pub redirect_uris: Vec<&'static str>,
    /// Where a GET starts its login.
    pub initiate_login_uri: Option<&'static str>,
    /// Where it wants users after a logout.
    pub logout_uris: Vec<&'static str>,
    /// Whether its pages call the API from the browser.
    pub calls_from_browser: bool,
    /// Where it is told of logouts.
    pub backchannel_logout_uri: Option<&'static str>,
    /// The scopes that it asks for.
    pub scopes: Vec<&'static str>,
    /// Whether it finds accounts by the address of the user, which must then be confirmed.
    pub knows_addresses: bool,
    /// What roles do there; empty if nothing.
    pub rights: &'static str,
    /// What to enter there.
    #[serde(skip)]
    pub steps: Vec<Step>,
    /// What else to know.
    pub note: &'static str,
}

/// How an agent finds its client.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AgentIdentity {
    /// It sends this URL as its `client_id`.
    MetadataUrl(&'static str),
    /// It registers its redirect URIs.
    Registration,
}

/// Lines for one place of an application.
#[derive(Debug)]
pub struct Step {
    /// The file, page or shell where they belong.
    pub place: &'static str,
    /// Language of the lines, as Markdown names it.
    pub language: &'static str,
    /// The lines.
    pub lines: &'static str,
}

/// Where applications find a tenant.
#[derive(Debug)]
pub struct ProviderMetadata {
    issuer: String,
    /// The address above the tenant's own endpoints. The shared ones answer for every tenant, so an application that
    /// asks them about a token would let in the users of another.
    endpoints: String,
    /// Whether its discovery document names the shared endpoints.
    pub names_shared_endpoints: bool,
    /// Whether applications of the tenant hear usernames.
    pub tells_usernames: bool,
}

impl ProviderMetadata {
    /// The metadata of a tenant, which may use the global issuer. `None` if discovery lacks issuer or `userinfo_endpoint`.
    pub fn new(tenant: &Value, discovery: &Value) -> Option<Self> {
        let issuer = discovery.get("issuer")?.as_str()?.to_owned();
        let base = text_at(discovery, "/userinfo_endpoint").strip_suffix("/userinfo")?;
        let is_own = has_own_issuer(tenant) && text_at(tenant, "/settings/discoveryEndpoints") == "tenant";
        Some(Self {
            issuer,
            endpoints: if is_own {
                base.to_owned()
            } else {
                format!("{base}/t/{}", text_at(tenant, "/slug"))
            },
            names_shared_endpoints: !is_own,
            tells_usernames: text_at(tenant, "/settings/clientDefaults") == "compatible",
        })
    }
}

fn has_own_issuer(tenant: &Value) -> bool {
    text_at(tenant, "/settings/issuerMode") == "path"
}

fn text_at<'a>(document: &'a Value, pointer: &str) -> &'a str {
    document.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// The scopes that a client needs and the tenant lacks, as the API takes them.
pub fn missing_scopes(scope_list: &Value, wanted: &[&str]) -> Vec<Value> {
    let known = scope_list.get("scopes").and_then(Value::as_array).into_iter().flatten();
    let known: Vec<&str> = known.map(|scope| text_at(scope, "/name")).collect();
    let described = |name: &&str| match *name {
        "roles" => json!({"name": name, "description": "See your roles"}),
        "organizations" => json!({"name": name, "description": "See your organizations"}),
        _ => json!({ "name": name }),
    };
    wanted.iter().filter(|name| !known.contains(*name)).map(described).collect()
}

/// The values that texts of an application name.
#[derive(Debug)]
pub struct ApplicationValues<'a> {
    /// Its address.
    pub url: &'a str,
    pub client: &'a str,
    pub secret: &'a str,
    pub scopes: Vec<&'a str>,
    pub provider: &'a ProviderMetadata,
}

impl ApplicationValues<'_> {
    /// A text with its values in place.
    pub fn fill(&self, text: &str) -> String {
        let provider = self.provider;
        let endpoint = |path: &str| format!("{}{path}", provider.endpoints);
        let quoted: Vec<String> = self.scopes.iter().map(|scope| format!("\"{scope}\"")).collect();
        let values: [(&str, &str); 13] = [
            ("<url>", self.url),
            ("<client>", self.client),
            ("<secret>", self.secret),
            ("<scopes>", &self.scopes.join(" ")),
            ("<scopes,>", &self.scopes.join(",")),
            ("<\"scopes\">", &quoted.join(", ")),
            ("<issuer>/", &format!("{}/", provider.issuer.trim_end_matches('/'))),
            ("<issuer>", &provider.issuer),
            ("<issuer-host>", authority(&provider.issuer)),
            ("<authorize>", &endpoint("/oauth2/authorize")),
            ("<token>", &endpoint("/oauth2/token")),
            ("<userinfo>", &endpoint("/userinfo")),
            ("<logout>", &endpoint("/oauth2/logout")),
        ];
        values.iter().fold(text.to_owned(), |text, (name, value)| {
            text.replace(name, &value.replace(char::is_control, ""))
        })
    }
}

/// Host and port of an address.
fn authority(url: &str) -> &str {
    url.split('/').nth(2).unwrap_or_default()
}

impl Application {
    /// The members of its client. `url` is its address.
    pub fn client(&self, url: &str) -> Map<String, Value> {
        let fill = |texts: &[&str]| texts.iter().map(|text| text.replace("<url>", url)).collect::<Vec<_>>();
        let mut client = json!({
            "name": self.title,
            "client_type": if self.public { "public" } else { "confidential" },
            "redirect_uris": fill(&self.redirect_uris),
            "scopes": self.scopes,
            "first_party": self.agent.is_none(),
            "require_verified_email": self.knows_addresses,
            // Said here because older tenants have other defaults.
            "id_token_signed_response_alg": "RS256",
            "require_pkce": self.public,
        });
        if let Some(agent) = self.agent {
            // Libraries of MCP servers expect it by default.
            client["access_token_signed_response_alg"] = json!("RS256");
            match agent {
                AgentIdentity::MetadataUrl(url) => client["metadata_url"] = json!(url),
                AgentIdentity::Registration => client["open_registration"] = json!(true),
            }
        }
        if !self.grant_types.is_empty() {
            client["grant_types"] = json!(self.grant_types);
        }
        if !self.logout_uris.is_empty() {
            client["post_logout_redirect_uris"] = json!(fill(&self.logout_uris));
        }
        if self.calls_from_browser {
            let origin = url.splitn(4, '/').take(3).collect::<Vec<_>>().join("/");
            client["allowed_origins"] = json!([origin]);
        }
        if let Some(uri) = self.backchannel_logout_uri {
            client["backchannel_logout_uri"] = json!(uri.replace("<url>", url));
        }
        let Value::Object(members) = client else { return Map::new() };
        members
    }

    /// The `initiate_login_uri` of its client. [`Self::client`] leaves it out, because older formats refuse the field.
    pub fn login_url(&self, url: &str) -> Option<String> {
        self.initiate_login_uri.map(|uri| uri.replace("<url>", url))
    }

    /// Whether its texts name its address.
    pub fn needs_url(&self) -> bool {
        let steps = self.steps.iter().map(|step| step.lines);
        self.redirect_uris.iter().copied().chain(steps).any(|text| text.contains("<url>"))
    }

    /// What to enter there, for human readers.
    pub fn instructions(&self, values: &ApplicationValues<'_>) -> String {
        let claims = CLAIMS.iter().filter(|(scope, _)| values.scopes.contains(scope));
        let claims = claims.map(|(_, claims)| *claims).collect::<Vec<_>>().join(" ");
        let mut text = values.fill(&format!(
            "\nissuer     <issuer>\ndiscovery  <issuer>/.well-known/openid-configuration\nclaims     {claims}\n\n\
             Enter in {}:\n",
            self.title
        ));
        for step in &self.steps {
            text.push_str(&format!("\n# {}\n\n{}\n", step.place, values.fill(step.lines)));
        }
        if !self.note.is_empty() {
            text.push_str(&format!("\n{}\n", self.note.replace('`', "")));
        }
        text
    }

    /// What to enter there, for programs.
    pub fn to_json(&self, values: &ApplicationValues<'_>) -> Value {
        let steps = self.steps.iter();
        let steps = steps.map(|step| json!({"place": step.place, "lines": values.fill(step.lines)}));
        json!({"issuer": values.provider.issuer, "steps": steps.collect::<Vec<_>>()})
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use hellojohn_control::documents::{Client, ClientPatch};
    use hellojohn_control::{ClientId, FORMAT, Timestamp};

    use super::*;

    fn provider() -> ProviderMetadata {
        let issuer = "https://id.example.com/t/acme".to_owned();
        ProviderMetadata {
            endpoints: issuer.clone(),
            issuer,
            names_shared_endpoints: false,
            tells_usernames: true,
        }
    }

    fn values<'a>(application: &'a Application, provider: &'a ProviderMetadata) -> ApplicationValues<'a> {
        let (url, client, secret) = (application.url, application.name, SECRET);
        ApplicationValues { url, client, secret, scopes: application.scopes.clone(), provider }
    }

    #[test]
    fn every_oidc_preset_has_a_valid_client_and_complete_lines() {
        let provider = provider();
        for application in APPLICATIONS.iter() {
            let name = application.name;
            let client =
                Client::new(uuid::Uuid::nil(), ClientId::parse(name).unwrap(), Timestamp::from_secs(0));
            let mut fields = Value::from(application.client(application.url));
            fields["initiate_login_uri"] = json!(application.login_url(application.url));
            let patch: ClientPatch = serde_json::from_value(fields).unwrap();
            let client = client.merged(&patch, FORMAT).unwrap_or_else(|errors| panic!("{name}: {errors:?}"));
            assert!(!client.redirect_uris.is_empty() && !application.title.is_empty(), "{name}");
            assert!(application.scopes.contains(&"openid"), "{name}");
            let text = application.instructions(&values(application, &provider));
            assert!(!text.contains(['<', '>']), "{name} names an unknown value: {text}");
            assert!(
                text.contains(&provider.issuer) && (application.public || text.contains(SECRET)),
                "{name}"
            );
            assert_eq!(application.url.is_empty(), !application.needs_url(), "{name}");
        }
        let order = |one: &Application| (one.tested_with.is_none(), one.name);
        assert!(APPLICATIONS.is_sorted_by_key(order));
    }

    /// The rows and sections of `docs/connect/applications.md`.
    fn page() -> [(&'static str, String); 2] {
        let provider = provider();
        let (mut rows, mut sections) = (String::new(), String::new());
        for application in APPLICATIONS.iter() {
            let Application { name, title, tested_with, rights, note, .. } = application;
            let anchor = title.to_lowercase().replace(' ', "-").replace(['(', ')', ','], "");
            let (run, knows) =
                (tested_with.unwrap_or("untested"), if application.knows_addresses { "yes" } else { "" });
            rows.push_str(&format!("| [{title}](#{anchor}) | `{name}` | {run} | {knows} | {rights} |\n"));
            let url = if application.url.is_empty() {
                String::new()
            } else {
                format!(" --url {}", application.url)
            };
            let uris = application
                .redirect_uris
                .iter()
                .map(|uri| format!("`{}`", uri.replace("<url>", application.url)));
            let uris = uris.collect::<Vec<_>>().join(", ");
            sections.push_str(&format!(
                "\n## {title}\n\n```sh\nhellojohn admin clients put --tenant acme {name} --for {name}{url}\n```\n\n\
                 Redirect URI: {uris}. Scopes: `{}`.\n",
                application.scopes.join(" ")
            ));
            if application.tested_with.is_none() {
                sections
                    .push_str("These settings follow the application's documentation and are untested.\n");
            }
            let values = values(application, &provider);
            for Step { place, language, lines } in &application.steps {
                sections.push_str(&format!("\nIn {place}:\n\n```{language}\n{}\n```\n", values.fill(lines)));
            }
            if !note.is_empty() {
                sections.push_str(&format!("\n{note}\n"));
            }
        }
        let head = "| application | `--for` | tested with | identifies users by email address | use of roles |\n|---|---|---|---|---|\n";
        [("overview", format!("{head}{rows}")), ("applications", sections)]
    }

    /// If the page differs from the presets, the test writes it anew: look at the change and commit it.
    #[test]
    fn the_page_of_applications_is_made_from_the_presets() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/connect/applications.md");
        let page_now = std::fs::read_to_string(&path).unwrap();
        let mut new = page_now.clone();
        for (name, text) in page() {
            let (begin, end) = (format!("<!-- {name} -->\n"), format!("<!-- /{name} -->"));
            let (before, rest) = new.split_once(&begin).unwrap();
            let (_, after) = rest.split_once(&end).unwrap();
            new = format!("{before}{begin}{text}{end}{after}");
        }
        if new != page_now {
            std::fs::write(&path, new).unwrap();
            panic!("docs/connect/applications.md was not what --for says, and is written anew");
        }
    }
}
