//! `/client/events.js` and the console's scripts under the checks of `tests/interop/client-script`.

use super::runtimes::ProgramRuntime;
use crate::harness::install::run;

#[tokio::test]
async fn the_events_script_is_typed_and_renews_its_token() {
    let Some(node) = ProgramRuntime::node_for("client-script").await else { return };
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/src/http/api/me/events.js");
    let console_scripts = concat!(env!("CARGO_MANIFEST_DIR"), "/src/http/console/scripts");
    let retry = concat!(env!("CARGO_MANIFEST_DIR"), "/src/http/pages/templates/retry.js");
    run(node.program("run.mjs").arg(script).arg(console_scripts).arg(retry)).await.unwrap();
}
