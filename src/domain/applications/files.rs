//! Lists and reads the files of the presets.
//!
//! A file is Markdown that begins with a JSON object, so that lines of configuration need no escapes. Each step is a
//! heading and a block of code. Text before the first step is a comment.

use serde::Deserialize;

use super::Step;

/// In alphabetical order, first those that were tested.
pub(super) const OIDC_FILES: &[&str] = &[
    include_str!("oidc/actual.md"),
    include_str!("oidc/codex.md"),
    include_str!("oidc/gitea.md"),
    include_str!("oidc/kubernetes.md"),
    include_str!("oidc/mcp-local.md"),
    include_str!("oidc/minio.md"),
    include_str!("oidc/netbox.md"),
    include_str!("oidc/nomad.md"),
    include_str!("oidc/oauth2-proxy.md"),
    include_str!("oidc/pgadmin.md"),
    include_str!("oidc/rabbitmq.md"),
    include_str!("oidc/roundcube.md"),
    include_str!("oidc/superset.md"),
    include_str!("oidc/synapse.md"),
    include_str!("oidc/vault.md"),
    include_str!("oidc/argocd.md"),
    include_str!("oidc/chatgpt.md"),
    include_str!("oidc/claude.md"),
    include_str!("oidc/claude-code.md"),
    include_str!("oidc/cursor.md"),
    include_str!("oidc/gitlab.md"),
    include_str!("oidc/grafana.md"),
    include_str!("oidc/immich.md"),
    include_str!("oidc/jenkins.md"),
    include_str!("oidc/nextcloud.md"),
    include_str!("oidc/paperless.md"),
    include_str!("oidc/spring.md"),
    include_str!("oidc/vscode.md"),
];

pub(super) const SAML_FILES: &[&str] = &[
    include_str!("saml/aws.md"),
    include_str!("saml/aws-identity-center.md"),
    include_str!("saml/gitlab-saml.md"),
    include_str!("saml/google-workspace.md"),
    include_str!("saml/salesforce.md"),
];

pub(super) const PROXY_FILES: &[&str] = &[
    include_str!("proxies/traefik.md"),
    include_str!("proxies/caddy.md"),
    include_str!("proxies/nginx.md"),
    include_str!("proxies/envoy.md"),
    include_str!("proxies/envoy-ext-authz.md"),
    include_str!("proxies/envoy-gateway.md"),
    include_str!("proxies/istio.md"),
    include_str!("proxies/ingress-nginx.md"),
    include_str!("proxies/traefik-middleware.md"),
];

/// The files are part of the program, and a test parses each, so none is left out here.
pub(super) fn load<T: Deserialize<'static>>(
    files: &[&'static str],
    with_steps: fn(T, Vec<Step>) -> T,
) -> Vec<T> {
    files.iter().copied().flat_map(parse::<T>).map(|(preset, steps)| with_steps(preset, steps)).collect()
}

fn parse<T: Deserialize<'static>>(file: &'static str) -> Result<(T, Vec<Step>), String> {
    let end = file.find("\n}\n").ok_or("the JSON object must end with a line that has only }")?;
    let (fields, body) = file.split_at(end + "\n}".len());
    let preset = serde_json::from_str(fields).map_err(|error| error.to_string())?;
    let start = body.find("\n## ").ok_or("there is no step")?;
    let steps: Option<Vec<Step>> = body[start..].split_inclusive("\n```\n").map(parse_step).collect();
    Ok((preset, steps.ok_or("a step is a heading, an empty line, and a block of code with its language")?))
}

fn parse_step(text: &'static str) -> Option<Step> {
    let (place, block) = text.strip_prefix("\n## ")?.split_once('\n')?;
    let (language, lines) = block.strip_prefix("\n```")?.strip_suffix("\n```\n")?.split_once('\n')?;
    Some(Step { place, language, lines })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::*;
    use crate::applications::{Application, ProxyPreset, SamlPreset};

    /// Returns the names of the presets in the folder.
    fn check_folder<T: Deserialize<'static>>(
        folder: &str,
        listed: &[&'static str],
        name_of: fn(&T) -> &'static str,
    ) -> Vec<&'static str> {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("applications").join(folder);
        let mut names = Vec::new();
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            let text = std::fs::read_to_string(&path).unwrap();
            let file = listed.iter().copied().find(|file| *file == text);
            let file = file.unwrap_or_else(|| panic!("list {path:?} in files.rs"));
            let (preset, _) = parse::<T>(file).unwrap_or_else(|error| panic!("{path:?}: {error}"));
            assert_eq!(path.file_stem().unwrap().to_str(), Some(name_of(&preset)));
            names.push(name_of(&preset));
        }
        names
    }

    #[test]
    fn every_preset_is_listed_parses_and_has_a_name_of_its_own() {
        let mut names = BTreeSet::new();
        names.extend(check_folder::<Application>("oidc", OIDC_FILES, |preset| preset.name));
        names.extend(check_folder::<SamlPreset>("saml", SAML_FILES, |preset| preset.name));
        names.extend(check_folder::<ProxyPreset>("proxies", PROXY_FILES, |preset| preset.name));
        assert_eq!(names.len(), OIDC_FILES.len() + SAML_FILES.len() + PROXY_FILES.len());
    }

    #[test]
    fn a_misspelt_field_and_an_unfinished_step_are_refused() {
        assert!(parse::<Application>("{\"name\": \"a\"\n}\n\n## a file\n\n```sh\nA=1\n```\n").is_ok());
        assert!(parse::<Application>("{\"nane\": \"a\"\n}\n\n## a file\n\n```sh\nA=1\n```\n").is_err());
        assert!(parse::<Application>("{\"name\": \"a\"\n}\n\n## a file\n\n```sh\nA=1\n").is_err());
    }
}
