//! The style sheet and the script that every page of the console carries.

use std::sync::LazyLock;

use hellojohn_http::pages::hash_for_policy;

macro_rules! styles {
    ($($name:literal,)+) => { concat!($(include_str!(concat!("../styles/", $name, ".css"))),+) };
}

/// Each file gets a block of its own, so that their names do not meet. They share the function `listBox`.
macro_rules! scripts {
    ($($name:literal,)+) => {
        concat!(
            "'use strict';\n",
            include_str!("../scripts/list_box.js"),
            $("{\n", include_str!(concat!("../scripts/", $name, ".js")), "}"),+
        )
    };
}

pub(super) const STYLE: &str = styles! {
    "base",
    "components",
    "../../http/pages/templates/table",
    "frame",
    "cluster",
    "overview",
    "connections",
    "connect",
    "forms",
    "picker",
    "history",
    "users",
    "look",
};

/// Comforts only: every page works without it. Each page carries it, so it has no comment lines and no indentation.
pub(super) static SCRIPT: LazyLock<String> = LazyLock::new(|| {
    let is_comment = |line: &&str| {
        line.is_empty() || ["//", "/**", "* ", "*/"].iter().any(|start| line.starts_with(start))
    };
    SCRIPT_SOURCE.lines().map(str::trim).filter(|line| !is_comment(line)).collect::<Vec<_>>().join("\n")
});

const SCRIPT_SOURCE: &str = scripts! {
    "copy",
    "forms",
    "connect",
    "counting",
    "live",
    "local_time",
    "panels",
    "picker",
    "progress",
    "../../http/pages/templates/table",
    "look",
    "search",
    "submit_once",
};

/// The directives of the content security policy that allow both.
pub(super) static POLICY: LazyLock<String> = LazyLock::new(|| {
    format!("style-src '{}'; script-src '{}'", hash_for_policy(STYLE), hash_for_policy(&SCRIPT))
});
