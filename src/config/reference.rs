//! Generates `docs/reference/settings.md`, the reference of all settings, from the table.

use super::setting::{Fallback, Setting};
use super::table::SECTIONS;
use super::tests::inputs;

const INTRODUCTION: &str = "\
# Settings

<!-- Generated from src/config/ by: scripts/test the_settings_page -->

This page lists every setting of a node. You can give each as an environment variable, as a key in the YAML file, or with
`--set SECTION.KEY=VALUE`. [Configuring a cluster](../install/configuration.md#settings) says which source overrides which.
[config.example.yaml](../../configs/config.example.yaml) has the same settings as a YAML file.

- The YAML key `server.addr` means the key `addr` in the section `server`.
- If a setting has two environment variables, the second is an alias.
- An empty value counts as unset.
- A switch is on with `1` and off with `0`.
- A duration has a unit, as in `500ms`, `15m`, `1h30m` or `7d`. A plain number means seconds, unless the description says
  milliseconds.
- A list is a YAML list, or a text with `,` or `;` between the items.

Run `hellojohn config check` to validate your settings.
";

const TABLE_HEAD: &str =
    "| Environment variable, YAML key | Default | Range | Description |\n|---|---|---|---|\n";

fn render_page() -> String {
    let mut page = String::from(INTRODUCTION);
    for (title, settings) in SECTIONS {
        let Some(first) = settings.first() else { continue };
        page.push_str(&format!("\n## {}\n\n{title}\n\n{TABLE_HEAD}", first.section()));
        page.extend(settings.iter().map(render_row));
    }
    page
}

fn render_row(setting: &Setting) -> String {
    let names = format!("`{}`<br>`{}`", setting.env.join("` or `"), setting.key);
    let default = match setting.fallback {
        Fallback::Literal("") => "empty".to_owned(),
        Fallback::Literal(text) => format!("`{text}`"),
        Fallback::Derived { from, .. } => format!("derived: {from}"),
        Fallback::Required { .. } => "**required**".to_owned(),
        Fallback::Unset { means } => format!("unset ({means})"),
    };
    let range = find_range(setting).unwrap_or_default();
    let cells = [names.as_str(), default.as_str(), range.as_str(), setting.doc()]
        .map(|cell| cell.replace('|', "\\|"));
    format!("| {} |\n", cells.join(" | "))
}

/// Only a setting's parser knows its range. It names the range when it refuses ten years, which is no number or size either.
fn find_range(setting: &Setting) -> Option<String> {
    let errors = super::load(&inputs(&[(*setting.env.first()?, "3650d")])).err()?;
    let error = errors.list().iter().find(|error| error.key.as_deref() == Some(setting.key))?;
    let (_, range) = error.remedy.split_once(" from ").filter(|_| error.reason.ends_with(" range"))?;
    let (least, most) = range.split(',').next()?.split_once(" to ")?;
    Some(format!("`{least}` to `{most}`"))
}

#[test]
fn the_settings_page_has_the_ranges_of_durations_numbers_and_sizes() {
    let range_of = |key: &str| find_range(super::table::by_key(key).unwrap());
    assert_eq!(range_of("auth.lock_duration").as_deref(), Some("`1s` to `1h`"));
    assert_eq!(range_of("argon2.iterations").as_deref(), Some("`1` to `64`"));
    assert_eq!(range_of("http.max_header_bytes").as_deref(), Some("`8192` to `1048576`"));
    assert_eq!(range_of("server.addr"), None);
}

/// If the page is stale, the test rewrites it and fails: review the change and commit it.
#[test]
fn the_settings_page_is_generated_from_the_table() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/settings.md");
    let page = render_page();
    if std::fs::read_to_string(path).unwrap_or_default() != page {
        std::fs::write(path, page).unwrap();
        panic!("docs/reference/settings.md was stale and has been rewritten");
    }
}
