//! Files as editors save them, and files with mistakes.

use super::{Checkout, SECRET, assert_has};

const PLAIN: &str = "name: Café\nsettings:\n  groups:\n    a: {roles: [viewer]}\n    b: {roles: [viewer]}\n    c: {roles: [viewer]}\n";
const ANCHORED: &str = "---\n# Ours\nname: 'Café' # short\nsettings:\n  groups:\n    a: &a {roles: [viewer]}\n    b: &b {<<: *a}\n    c: {<<: *b}";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn yaml_as_editors_save_it_gives_the_same_plan_or_names_the_cause() {
    let files = Checkout::new().await;
    files.write("shop/tenant.yaml", PLAIN);
    let plan = files.run("plan DIR", 6).await.out;
    assert_has(&plan, &["+ shop/tenant\n", "name: \"Café\"", "settings.groups.c: "]);
    files.write("shop/tenant.yml", PLAIN);
    assert_has(&files.run("plan DIR", 2).await.err, &["is the same document"]);
    files.remove("shop/tenant.yaml");
    files.write("shop/tenant.yml~", "{");
    files.write("shop/.#tenant.yml", "{");

    let windows = format!("\u{feff}{}", PLAIN.replace('\n', "\r\n"));
    let utf16: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let with_defaults = format!("{PLAIN}  selfRegistration: true\nstatus: active\n");
    for same in [windows.as_bytes(), utf16.as_slice(), ANCHORED.as_bytes(), with_defaults.as_bytes()] {
        files.write("shop/tenant.yml", same);
        assert_eq!(files.run("plan DIR", 6).await.out, plan);
    }
    for (text, cause) in [
        ("settings:\n\tgroups: {}\n", "line 2 is indented with a tab"),
        ("settings:\n\u{a0}\u{a0}groups: {}\n", "no-break space"),
        ("name: a\nname: b\n", "duplicate entry"),
        ("name: a\n---\nname: b\n", "more than one document"),
        ("# Ours\n", "is empty"),
        ("name: *absent\n", "unknown anchor"),
        (
            "settings:\n  branding:\n    primaryColor: #aabbcc\n",
            "yml:3: settings.branding.primaryColor: has no value",
        ),
    ] {
        files.write("shop/tenant.yml", text);
        assert_has(&files.run("plan DIR", 2).await.err, &["shop/tenant.yml", cause]);
    }
    files.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_mistake_of_the_tenant_is_not_blamed_on_its_workloads() {
    let files = Checkout::new().await;
    files.write("shop/tenant.yaml", "settings: {workloadIssuers: {ci: {url: nowhere}}}\n");
    files
        .write("shop/clients/job.yaml", "client_type: confidential\nworkload: {issuer: ci, subject: main}\n");
    let err = files.run("plan DIR", 2).await.err;
    assert!(err.contains("ci.url") && !err.contains("job.yaml"), "{err}");
    files.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_mistakes_are_named_at_once_and_no_tenant_is_applied() {
    let files = Checkout::new().await;
    files.write("good/tenant.yaml", "{}");
    files
        .write("shop/tenant.yaml", "colour: red\nname: [a]\nsettings:\n  tokens:\n    accessTtlSeconds: 0\n");
    files.write(
        "shop/clients/a.yaml",
        "enabled: maybe\nredirect_uris:\n- https://a.example/\n- nowhere\naccess:\n",
    );
    files.write("shop/clients/b.yaml", format!("client_secret: {SECRET}\nscopes: [absent]\n"));
    files.write("shop/clients/c.yaml", "client_secret: {fromEnv: ABSENT}\n");
    files.write("shop/clients/d.yaml", "");
    files.write("shop/client/e.yaml", "{}");
    files.write("shop/scopes.yaml", "scopes:\n- name: fine\n- name: Not Fine\n");
    files.write("shop/roles.yaml", "editor: [read]\nsys:admin: [read]\n");
    files.write("shop/role.yaml", "");
    assert_has(
        &files.run("apply DIR", 2).await.err,
        &[
            "shop/tenant.yaml:1: colour: there is no such field",
            "shop/tenant.yaml:2: name: ",
            "shop/tenant.yaml:5: settings.tokens.accessTtlSeconds: must be between",
            "clients/a.yaml:1: enabled: ",
            "clients/a.yaml:4: redirect_uris[1]: ",
            "clients/a.yaml:5: access: has no value",
            "clients/b.yaml:1: client_secret: is a secret",
            "clients/b.yaml:2: scopes[0]: ",
            "clients/c.yaml:1: client_secret: the variable ABSENT",
            "clients/d.yaml: is empty",
            "shop/client: has YAML files that are not read",
            "scopes.yaml:3: scopes[1].name: ",
            "roles.yaml:2: sys:admin: a reserved role",
            "role.yaml: a tenant has only",
        ],
    );
    assert_eq!(files.world.plane.view().tenants().len(), 2);
    files.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prune_deletes_nothing_because_a_file_was_unread_or_empty() {
    let files = Checkout::new().await;
    let written = [
        ("shop/clients/wiki.yaml", "{}"),
        ("shop/roles.yaml", "editor: [read]\n"),
        ("shop/scopes.yaml", "scopes:\n- name: orders\n"),
    ];
    files.write("shop/tenant.yaml", "{}");
    files.write("shop/clients/README.md", "Our applications");
    for (name, content) in written {
        files.write(name, content);
    }
    files.run("apply DIR", 0).await;
    files.write("shop/clients/wiki.yaml.bak", "{}");
    files.run("plan DIR --prune", 0).await;
    files.remove("shop/clients/wiki.yaml.bak");
    let [wiki, roles, scopes] = written;
    for ((name, content), new_name, new_content, message) in [
        (wiki, "shop/clients/team/a/wiki.yaml", "{}", "clients/team: has YAML files that are not read"),
        (wiki, "shop/clients/wiki.yaml.txt", "{}", "wiki.yaml.txt: is not read"),
        (wiki, "shop/clients/wiki.ymal", "{}", "wiki.ymal: is not read"),
        (roles, "shop/roles.json", "{}", "roles.json: is not read"),
        (roles, roles.0, "", "roles.yaml: is empty"),
        (scopes, scopes.0, "# nothing\n", "scopes.yaml: is empty"),
    ] {
        files.remove(name);
        files.write(new_name, new_content);
        assert_has(&files.run("apply DIR --prune", 2).await.err, &[message]);
        files.remove(new_name);
        files.write(name, content);
    }
    files.run("plan DIR --prune", 0).await;
    files.write(roles.0, "{}");
    files.run("plan DIR --prune", 6).await;
    files.world.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_option_replaces_a_files_field_in_either_spelling() {
    let files = Checkout::new().await;
    files.write("web.json", r#"{"requireConsent": false}"#);
    let put = "admin clients put --tenant acme web --file DIR/web.json --require-consent true --output json";
    assert_has(&files.run(put, 0).await.out.replace(' ', ""), &[r#""require_consent":true"#]);
    files.world.end().await;
}
