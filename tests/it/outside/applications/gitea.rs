//! Gitea: an account at the first login, and administrators by role.

use super::provider::ProviderNode;
use crate::harness::process::free_port;
use crate::harness::programs::{GITEA, gitea_settings};
use crate::harness::user_agent::LastPage;

const REGISTERS: &str = "[oauth2_client]\nENABLE_AUTO_REGISTRATION = true\n";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gitea_logs_people_in_and_makes_administrators() {
    let Some(place) = GITEA.find().await else { return };
    let node = ProviderNode::start(&["admins"]).await;
    let (port, home) = (free_port(), node.file("gitea"));
    let (url, config) = (format!("http://localhost:{port}"), home.join("conf/app.ini"));
    std::fs::create_dir_all(home.join("conf")).unwrap();
    let settings = gitea_settings(port);
    std::fs::write(&config, format!("{settings}{REGISTERS}")).unwrap();
    let home = home.display().to_string();
    let variables = [
        ("GITEA_WORK_DIR", home.as_str()),
        ("GITEA_CUSTOM", &home),
        ("GITEA_I_AM_BEING_UNSAFE_RUNNING_AS_ROOT", "true"),
    ];
    let serve = async || {
        let server = node.serve(&place, "exec gitea web", &variables, "gitea.log");
        node.answers(&url, None).await;
        server
    };
    let log_in = async |source: &str, then: &str| -> LastPage {
        let (start, mut person) = (format!("{url}/user/oauth2/{source}"), node.browser());
        let back = person.visit(&start, &format!("{start}/callback")).await;
        person.open(back.url.as_str()).await;
        person.open(&format!("{url}{then}")).await
    };

    let secret = node.register("gitea", &format!("{url}/user/oauth2/plain/callback"));
    // The first account is an administrator in any case.
    let prepare = format!(
        "gitea migrate\n\
         gitea admin user create --admin --username first --random-password --email first@example.com\n\
         gitea admin auth add-oauth --name plain --provider openidConnect --key gitea --secret {secret} \
         --scopes email,profile --auto-discover-url {}/.well-known/openid-configuration",
        node.issuer
    );
    node.shell(&place, &prepare, &variables);
    let server = serve().await;
    let page = log_in("plain", "/user/settings").await;
    assert!(page.url.path() == "/user/settings" && page.text.contains("value=\"ann\""), "{}", page.url);
    drop(server);

    let lines = node.complete("gitea", &url, &secret);
    node.shell(&place, &lines[0], &variables);
    let kept = std::fs::read_to_string(&config).unwrap().replace(REGISTERS, "");
    std::fs::write(&config, format!("{kept}\n{}\n", lines[1])).unwrap();
    let _server = serve().await;
    // Links the account that has the address; the rights follow at the next login.
    log_in("hellojohn", "/user/settings").await;
    assert_eq!(log_in("hellojohn", "/-/admin").await.url.path(), "/-/admin");
}
