//! Programs that log users in, as lines for a shell. They come from the manual, whose programs the tests run.

use hellojohn_control::documents::Client;
use hellojohn_control::field;
use hellojohn_domain::applications::ApplicationValues;
use serde::Serialize;
use serde_json::{Value, json};
use url::Url;

use crate::forms::fields::texts_in;

const MANUAL: &str = include_str!("../../../docs/connect/login-examples.md");

/// The redirect URIs that Connect proposes.
pub(super) const WEB_CALLBACK: &str = "http://localhost:3000/callback";
pub(super) const SPA_PAGE: &str = "http://localhost:5173/";

const SPA_INDEX: &str = r#"<!doctype html>
<p></p><button></button>
<script type="module">
  import * as app from '/spa.mjs'
  const user = await app.person()
  document.querySelector('p').textContent = `Hello ${user?.email ?? 'stranger'}`
  const button = document.querySelector('button')
  button.textContent = user ? 'Log out' : 'Log in'
  button.onclick = () => (user ? app.logout() : app.login())
</script>"#;

/// The value `instructions.examples` of templates.
#[derive(Serialize)]
pub(super) struct ExamplePrograms {
    /// The title and the lines of each.
    scripts: Vec<(&'static str, String)>,
    /// Where the login begins.
    start_url: String,
    /// Whether to propose that URL as the client's `initiate_login_uri`.
    lacks_login_url: bool,
    /// The redirect URI that the programs use, if the client lacks it.
    missing_uri: Option<&'static str>,
}

impl ExamplePrograms {
    /// `None` if no program fits this client, which is given as the API shows it.
    pub(crate) fn of(client: &Value, values: &ApplicationValues<'_>) -> Option<Self> {
        let logs_in = texts_in(field!(Client.grant_types).of(client))
            .any(|grant| grant == "authorization_code")
            && ["openid", "email"].iter().all(|scope| values.scopes.contains(scope))
            && field!(Client.proxy).of(client).is_null();
        let has_origin = texts_in(field!(Client.allowed_origins).of(client)).next().is_some();
        let is_spa = match field!(Client.token_endpoint_auth_method).of(client).as_str()? {
            "client_secret_basic" if logs_in => false,
            "none" if logs_in && has_origin => true,
            _ => return None,
        };
        let usual = if is_spa { SPA_PAGE } else { WEB_CALLBACK };
        let own = texts_in(field!(Client.redirect_uris).of(client)).find_map(|uri| example_url(uri, is_spa));
        let missing_uri = own.is_none().then_some(usual);
        let url = own.or_else(|| example_url(usual, is_spa))?;
        let (site, port) = (url.origin().ascii_serialization(), url.port()?);
        Some(if is_spa {
            Self {
                scripts: vec![spa_script(values, &url, port)?],
                start_url: url.into(),
                lacks_login_url: false,
                missing_uri,
            }
        } else {
            Self {
                scripts: web_scripts(values, &site, port)?,
                start_url: format!("{site}/login"),
                lacks_login_url: field!(Client.initiate_login_uri).of(client).is_null(),
                missing_uri,
            }
        })
    }
}

/// A redirect URI, if a program on the reader's machine can answer there.
pub(super) fn example_url(uri: &str, is_spa: bool) -> Option<Url> {
    Url::parse(uri).ok().filter(|url| {
        url.as_str() == uri
            && url.scheme() == "http"
            && matches!(url.host_str(), Some("localhost" | "127.0.0.1"))
            && url.port().is_some()
            && url.query().is_none()
            && (is_spa || url.path() == "/callback")
    })
}

fn web_scripts(values: &ApplicationValues<'_>, site: &str, port: u16) -> Option<Vec<(&'static str, String)>> {
    let issuer = values.fill("<issuer>").replace('\'', r"'\''");
    let (client, secret) = (values.client, values.secret);
    let settings = format!("ISSUER='{issuer}' CLIENT_ID={client} \\\nCLIENT_SECRET={secret} \\\n");
    let node = format!(
        "npm init -y >/dev/null && npm install openid-client@6 &&\n{settings}SITE={site} node web.mjs"
    );
    let python = format!(
        "python3 -m venv .venv && .venv/bin/pip install flask authlib requests &&\n\
         {settings}SESSION_KEY=$(openssl rand -hex 32) .venv/bin/flask --app web.py run --port {port}"
    );
    Some(vec![
        ("Node.js, openid-client", shell_script(client, &[manual_program("web.mjs")?], &node)),
        ("Python, Flask", shell_script(client, &[manual_program("web.py")?], &python)),
    ])
}

fn spa_script(values: &ApplicationValues<'_>, page: &Url, port: u16) -> Option<(&'static str, String)> {
    let settings = format!(
        "export const ISSUER = {}\nexport const CLIENT_ID = {}\nexport const PAGE = {}",
        json!(values.fill("<issuer>")),
        json!(values.client),
        json!(page.as_str()),
    );
    let files = [("settings.mjs", settings.as_str()), ("index.html", SPA_INDEX), manual_program("spa.mjs")?];
    let run = format!(
        "npm init -y >/dev/null && npm install openid-client@6 vite@6 &&\nnpx vite --host 127.0.0.1 --port {port} --strictPort"
    );
    Some(("JavaScript, openid-client", shell_script(values.client, &files, &run)))
}

/// The name and the text of the block of code whose fence names this file.
fn manual_program(name: &'static str) -> Option<(&'static str, &'static str)> {
    let (_, rest) = MANUAL.split_once(&format!(" {name}\n"))?;
    Some((name, rest.split_once("\n```")?.0))
}

/// Writes the files into a new directory, and runs the command there.
fn shell_script(client: &str, files: &[(&str, &str)], run: &str) -> String {
    let mut script = format!("mkdir -p {client}-example && cd {client}-example\n");
    for (name, text) in files {
        script.push_str(&format!("cat > {name} <<'EOF'\n{text}\nEOF\n"));
    }
    script + run
}
