//! The console's icons: lines on a square of 24 units.

use minijinja::{Error, ErrorKind, Value};

const PATHS: &[(&str, &str)] = &[
    ("add", "M12 5v14M5 12h14"),
    ("agent", "M5 8h14v11H5zM12 8V4M9 13h.1M15 13h.1M2 12v3M22 12v3"),
    ("api_keys", "M2 12a4 4 0 1 0 8 0a4 4 0 1 0-8 0M10 12h12M18 12v4M22 12v3"),
    ("apis", "M8 7l-5 5 5 5M16 7l5 5-5 5M13 5l-2 14"),
    ("applications", "M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h6v6h-6z"),
    ("attributes", "M3 3h8l10 10-8 8L3 11zM7.5 7.5h.01"),
    ("audit", "M5 3h14v18H5zM9 8h6M9 12h6M9 16h3"),
    ("brand", "M7 4v16M7 14a5 5 0 0 1 10 0v6"),
    ("changes", "M3 12a9 9 0 1 0 18 0a9 9 0 1 0-18 0M12 7v5l3 3"),
    ("check", "M5 13l4 4L19 7"),
    (
        "cluster",
        "M9 5a3 3 0 1 0 6 0a3 3 0 1 0-6 0M2 18a3 3 0 1 0 6 0a3 3 0 1 0-6 0M16 18a3 3 0 1 0 6 0a3 3 0 1 0-6 0M10 8l-4 7M14 8l4 7M8 18h8",
    ),
    ("copy", "M9 9h11v11H9zM5 15H4V4h11v1"),
    ("device", "M3 4h18v12H3zM12 16v4M8 20h8"),
    ("groups", "M6 8a3 3 0 1 0 6 0a3 3 0 1 0-6 0M3 20a6 6 0 0 1 12 0M16 5a3 3 0 0 1 0 6M18 15a6 6 0 0 1 3 5"),
    ("keys", "M4 16a4 4 0 1 0 8 0a4 4 0 1 0-8 0M11 13l9-9M17 7l3 3"),
    ("log_out", "M10 4H4v16h6M10 12h11M17 8l4 4-4 4"),
    ("logins", "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4M12 15v2"),
    ("look", "M12 3l5 7a6.5 6.5 0 1 1-10 0z"),
    ("mail", "M3 5h18v14H3zM3 7l9 6 9-6"),
    ("menu", "M4 6h16M4 12h16M4 18h16"),
    ("mfa", "M12 3l8 3v6c0 4-3 8-8 9-5-1-8-5-8-9V6zM9 12l2 2 4-4"),
    ("mobile", "M7 2h10v20H7zM11 18h2"),
    ("organizations", "M3 21h18M5 21V4h9v17M14 10h5v11M9 8h1M9 12h1M9 16h1"),
    ("overview", "M5 20v-7M12 20V4M19 20V9"),
    ("proxy", "M12 3l8 3v6c0 4-3 8-8 9-5-1-8-5-8-9V6z"),
    ("scopes", "M3 3h9l9 9-9 9-9-9zM8 8h.1"),
    ("search", "M3 10a7 7 0 1 0 14 0a7 7 0 1 0-14 0M15 15l6 6"),
    ("service", "M4 6l6 6-6 6M13 18h7"),
    (
        "settings",
        "M3 7h9M18 7h3M3 17h3M12 17h9M12 7a3 3 0 1 0 6 0a3 3 0 1 0-6 0M6 17a3 3 0 1 0 6 0a3 3 0 1 0-6 0",
    ),
    ("spa", "M3 4h18v16H3zM3 9h18"),
    ("switch", "M8 9l4-4 4 4M8 15l4 4 4-4"),
    ("tenants", "M12 3l9 5-9 5-9-5zM3 15l9 5 9-5"),
    ("unfold", "M9 6l6 6-6 6"),
    ("users", "M8 7a4 4 0 1 0 8 0a4 4 0 1 0-8 0M5 21a7 7 0 0 1 14 0"),
    ("warning", "M12 3l10 18H2zM12 10v4M12 17v.1"),
    ("web", "M3 4h18v6H3zM3 14h18v6H3zM7 7h.1M7 17h.1"),
    ("webhooks", "M14 2L5 14h6l-1 8 9-12h-6z"),
    ("workload", "M12 3l8 4v10l-8 4-8-4V7zM4 7l8 4 8-4M12 11v10"),
];

/// What a well-known application does. None is a vendor's logo.
const APPLICATION_PATHS: &[(&str, &str)] = &[
    ("badge", "M3 5h18v14H3zM7 10.5a2 2 0 1 0 4 0a2 2 0 1 0-4 0M6.5 16h5M15 10h3M15 14h3"),
    ("braces", "M9 4C5 4 8 12 4 12c4 0 1 8 5 8M15 4c4 0 1 8 5 8-4 0-1 8-5 8"),
    (
        "branch",
        "M7 3v13M4.5 18.5a2.5 2.5 0 1 0 5 0a2.5 2.5 0 1 0-5 0M15 6a2.5 2.5 0 1 0 5 0a2.5 2.5 0 1 0-5 0M17.5 8.5c0 5-10.5 2-10.5 7",
    ),
    ("briefcase", "M3 7h18v13H3zM9 7V4h6v3M3 13h18M12 12v3"),
    ("bubble", "M4 4h16v12h-9l-5 4v-4H4zM8 10h.1M12 10h.1M16 10h.1"),
    ("bubbles", "M3 4h13v9H8l-3 3v-3H3zM19 9h2v9h-2v3l-3-3h-6v-2"),
    ("bucket", "M4 6a8 2.5 0 1 0 16 0a8 2.5 0 1 0-16 0M4 6l2 13c3 2 9 2 12 0l2-13"),
    ("bulb", "M9 17c0-3-3-4-3-8a6 6 0 0 1 12 0c0 4-3 5-3 8zM10 21h4"),
    ("calendar", "M4 5h16v16H4zM4 10h16M8 3v4M16 3v4M8 14h2"),
    ("cloud", "M7 19a4.5 4.5 0 0 1-.5-9 6 6 0 0 1 11.5 1 4 4 0 0 1 0 8z"),
    ("cylinder", "M5 6a7 3 0 1 0 14 0a7 3 0 1 0-14 0v12a7 3 0 0 0 14 0V6M5 12a7 3 0 0 0 14 0"),
    ("document", "M6 3h8l5 5v13H6zM14 3v5h5M10 13h5M10 17h5"),
    ("folder", "M3 5h6l2 3h10v11H3z"),
    ("merge", "M6 3v18M6 6c0 6 5 7 14 7M16 9l4 4-4 4"),
    ("network", "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4"),
    ("panes", "M3 4h18v16H3zM9 4v16M13 9h4M13 13h2"),
    ("pen", "M4 20l1-5L16 4l4 4L9 19zM13 7l4 4"),
    ("photo", "M3 4h18v16H3zM3 17l6-6 5 5 2-2 5 4M16 9h.1"),
    ("pie", "M10 5a8 8 0 1 0 9 9h-9zM14 3v7h7a7 7 0 0 0-7-7"),
    ("pipeline", "M3 3h8v7H3zM13 14h8v7h-8zM7 10v7.5h6"),
    ("plug", "M9 3v5M15 3v5M6 8h12v3a6 6 0 0 1-12 0zM12 17v4"),
    ("pulse", "M2 12h5l3-8 4 16 3-8h5"),
    ("queue", "M3 7v10M8 7v10M13 7v10M17 8l4 4-4 4"),
    ("safe", "M3 4h18v15H3zM6 19v2M18 19v2M10 11.5a3 3 0 1 0 6 0a3 3 0 1 0-6 0M6.5 9v5"),
    ("sync", "M4 11a8 8 0 0 1 15-3M20 3v5h-5M20 13a8 8 0 0 1-15 3M4 21v-5h5"),
    ("terminal", "M3 4h18v16H3zM7 9l3 3-3 3M13 15h4"),
    ("wallet", "M3 7h18v13H3zM3 7l14-4v4M21 11h-6v5h6"),
];

/// The icon as an element that screen readers skip.
pub(crate) fn icon(name: &str) -> Result<Value, Error> {
    let found = PATHS.iter().chain(APPLICATION_PATHS).find(|(known, _)| *known == name);
    let (_, path) = found.ok_or_else(|| Error::new(ErrorKind::UndefinedError, format!("no icon {name}")))?;
    Ok(Value::from_safe_string(format!(
        r#"<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d="{path}"/></svg>"#
    )))
}
