//! What the Helm chart renders. `scripts/try-install chart` runs it on Kubernetes.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::harness::process::run;
use crate::harness::programs::{HELM, find_prometheus};

const CHART: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/deployments/helm/hellojohn");

struct Helm(PathBuf);

impl Helm {
    async fn find() -> Option<Self> {
        Some(Self(HELM.find().await?.join("helm")))
    }

    /// The objects of a trial with these values besides, by `Kind/name`; or Helm's message.
    fn render(&self, values: &Value) -> Result<BTreeMap<String, Value>, String> {
        let mut helm = Command::new(&self.0);
        helm.args(["template", "hellojohn", CHART]);
        let mut all = json!({"publicUrl": "https://id.example.com", "trial": {"enabled": true}});
        all.as_object_mut().unwrap().extend(values.as_object().unwrap().clone());
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, all.to_string()).unwrap();
        let output = helm.arg("--values").arg(file.path()).output().unwrap();
        if !output.status.success() {
            return Err(String::from_utf8(output.stderr).unwrap());
        }
        let documents = serde_yaml::Deserializer::from_slice(&output.stdout);
        let objects = documents.map(|document| Value::deserialize(document).unwrap());
        Ok(objects
            .map(|it| (format!("{}/{}", text(&it["kind"]), text(&it["metadata"]["name"])), it))
            .collect())
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

fn secret_data(secret: &Value) -> impl Iterator<Item = (String, String)> {
    let decoded = |value| String::from_utf8(STANDARD.decode(text(value)).unwrap()).unwrap();
    secret["data"].as_object().unwrap().iter().map(move |(key, value)| (key.clone(), decoded(value)))
}

#[tokio::test]
async fn a_node_accepts_the_settings_keys_and_certificate_of_a_trial() {
    let Some(helm) = Helm::find().await else { return };
    let settings = json!({"RATE_MAX_REQUESTS": 1_000_000, "REGISTER_AUTO_LOGIN": false});
    let objects =
        helm.render(&json!({"replicas": 9, "console": {"enabled": true}, "settings": settings})).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let here = directory.path().to_str().unwrap();
    for (name, pem) in secret_data(&objects["Secret/hellojohn-certificate"]) {
        std::fs::write(directory.path().join(name), pem).unwrap();
    }
    let file = format!("{here}/config.yaml");
    std::fs::write(&file, text(&objects["ConfigMap/hellojohn-nodes"]["data"]["config.yaml"])).unwrap();
    let container = &objects["StatefulSet/hellojohn"]["spec"]["template"]["spec"]["containers"][0];
    let mut env: BTreeMap<String, String> = secret_data(&objects["Secret/hellojohn-trial"]).collect();
    for variable in container["env"].as_array().unwrap() {
        // NODE_ID is the name of the pod.
        let value = variable["value"].as_str().unwrap_or("hellojohn-4");
        let value = value.replace("/run/certificate", here).replace("/data", here);
        env.insert(text(&variable["name"]).to_owned(), value);
    }
    let checked = run(&["--config", &file, "config", "check", "--offline"], &env);
    assert!(checked.status.success(), "{checked:?}");
    assert_eq!(env["RATE_MAX_REQUESTS"], "1000000");
    assert_eq!(container["image"], concat!("localhost/hellojohn:", env!("CARGO_PKG_VERSION")));
}

/// A changed template would restart the old pods, and Kubernetes would wait for the new ones first.
#[tokio::test]
async fn the_number_of_nodes_changes_the_list_and_not_the_pods() {
    let Some(helm) = Helm::find().await else { return };
    let [three, five] = [3, 5].map(|nodes| helm.render(&json!({ "nodes": nodes })).unwrap());
    let (set, list) = ("StatefulSet/hellojohn", "ConfigMap/hellojohn-nodes");
    assert_eq!(three[set]["spec"]["template"], five[set]["spec"]["template"]);
    assert_eq!(five[set]["spec"]["replicas"], 5);
    assert!(
        !three[list].to_string().contains("hellojohn-3") && five[list].to_string().contains("hellojohn-4")
    );
    assert!(!five[list].to_string().contains("learners"), "version 0.2 does not know the setting");
    let nine = helm.render(&json!({"replicas": 9})).unwrap();
    assert_eq!(three[set]["spec"]["template"], nine[set]["spec"]["template"]);
    assert_eq!(nine[set]["spec"]["replicas"], 9);
    let file: Value = serde_yaml::from_str(text(&nine[list]["data"]["config.yaml"])).unwrap();
    assert_eq!(file["cluster"]["nodes"].as_object().unwrap().len(), 9);
    assert_eq!(file["cluster"]["learners"], (3..9).map(|n| format!("hellojohn-{n}")).collect::<Value>());
}

#[tokio::test]
async fn an_installation_has_secrets_by_reference_and_does_not_publish_readyz() {
    let Some(helm) = Helm::find().await else { return };
    let values = json!({
        "trial": {"enabled": false}, "existingSecret": "mine", "nodeCertificate": {"issuerRef": {"name": "ca"}},
        "ingress": {"enabled": true, "tlsSecret": "public"}, "trustedProxies": ["10.244.0.0/16"],
    });
    let objects = helm.render(&values).unwrap();
    assert!(!objects.keys().any(|name| name.starts_with("Secret/") || name.contains("postgres")));
    let pod = &objects["StatefulSet/hellojohn"]["spec"]["template"]["spec"];
    assert_eq!(pod["containers"][0]["envFrom"], json!([{"secretRef": {"name": "mine"}}]));
    let certificate = &objects["Certificate/hellojohn"]["spec"];
    assert_eq!(pod["volumes"][1]["secret"]["secretName"], certificate["secretName"]);
    assert_eq!(objects["Ingress/hellojohn"]["metadata"]["annotations"]["haproxy.org/abortonclose"], "true");
    let ingress = &objects["Ingress/hellojohn"]["spec"];
    assert_eq!(ingress["tls"], json!([{"hosts": ["id.example.com"], "secretName": "public"}]));
    let paths = ingress["rules"][0]["http"]["paths"].as_array().unwrap().iter();
    let routes: Vec<_> =
        paths.map(|it| (text(&it["path"]), text(&it["backend"]["service"]["name"]))).collect();
    assert_eq!(routes, [("/readyz", "hellojohn-nowhere"), ("/", "hellojohn")]);
}

#[tokio::test]
async fn a_pod_needs_postgresql_to_start_and_stays_in_the_service_during_a_failover() {
    let Some(helm) = Helm::find().await else { return };
    for (values, path) in [(json!({}), "/readyz?for=lb"), (json!({"readinessPath": "/readyz"}), "/readyz")] {
        let objects = helm.render(&values).unwrap();
        let container = &objects["StatefulSet/hellojohn"]["spec"]["template"]["spec"]["containers"][0];
        assert_eq!(container["startupProbe"]["httpGet"]["path"], "/readyz");
        assert_eq!(container["readinessProbe"]["httpGet"]["path"], path);
    }
}

/// The value of a variable of the nodes.
fn node_setting<'a>(objects: &'a BTreeMap<String, Value>, name: &str) -> Option<&'a str> {
    let env = &objects["StatefulSet/hellojohn"]["spec"]["template"]["spec"]["containers"][0]["env"];
    env.as_array()?.iter().find(|variable| variable["name"] == name)?["value"].as_str()
}

#[tokio::test]
async fn refresh_tokens_overlap_for_two_minutes_unless_the_settings_differ() {
    let Some(helm) = Helm::find().await else { return };
    for (settings, overlap) in [(json!({}), "2m"), (json!({"JWT_REFRESH_OVERLAP": "10s"}), "10s")] {
        let objects = helm.render(&json!({ "settings": settings })).unwrap();
        assert_eq!(node_setting(&objects, "JWT_REFRESH_OVERLAP"), Some(overlap));
    }
}

#[tokio::test]
async fn grpc_gets_a_service_and_its_certificates() {
    let Some(helm) = Helm::find().await else { return };
    assert!(!helm.render(&json!({})).unwrap().contains_key("Service/hellojohn-grpc"));
    let objects =
        helm.render(&json!({"grpc": {"enabled": true, "tlsSecret": "mine", "mutualTls": true}})).unwrap();
    assert_eq!(objects["Service/hellojohn-grpc"]["spec"]["ports"][0]["port"], 50051);
    let pod = &objects["StatefulSet/hellojohn"]["spec"]["template"]["spec"];
    assert_eq!(pod["volumes"][2]["secret"]["secretName"], "mine");
    assert_eq!(pod["containers"][0]["volumeMounts"][3]["mountPath"], "/run/grpc");
    let env = pod["containers"][0]["env"].as_array().unwrap();
    for (name, value) in [("GRPC_ADDR", ":50051"), ("GRPC_TLS_CLIENT_CA_FILE", "/run/grpc/ca.crt")] {
        assert!(env.contains(&json!({"name": name, "value": value})), "{name}");
    }
}

#[tokio::test]
async fn every_command_gets_the_secret_files_and_only_nodes_get_sidecars() {
    let Some(helm) = Helm::find().await else { return };
    let mut values = json!({
        "trial": {"enabled": false}, "nodeCertificate": {"existingSecret": "node"}, "serviceAccount": {"create": true},
        "secretFiles": {"volume": {"csi": {"driver": "vault"}}, "settings": ["STORAGE_DSN"]},
        "firstAdministrator": {"email": "ann@example.com", "passwordSecret": "ann", "secure": true},
        "backup": {"schedule": "@daily", "existingClaim": "backups"},
        "initContainers": [{"name": "agent"}], "sidecars": [{"name": "logs"}],
    });
    let fresh = helm.render(&values).unwrap();
    values["restore"] = json!({"enabled": true, "extraArgs": ["--missing-only"]});
    let restored = helm.render(&values).unwrap();
    assert!(!restored.keys().any(|name| name.starts_with("Job/")));
    let (job, cron) = (&fresh["Job/hellojohn-administrator"], &fresh["CronJob/hellojohn-backup"]);
    assert_eq!(job["metadata"]["annotations"]["helm.sh/hook"], "post-install");
    let owners = [&restored["StatefulSet/hellojohn"], job, &cron["spec"]["jobTemplate"]];
    let [node, seed, backup] = owners.map(|owner| &owner["spec"]["template"]["spec"]);
    assert_eq!(seed["containers"][0]["args"], json!(["seed", "/run/hellojohn-seed/seed.yaml", "--secure"]));
    let restore = &node["initContainers"][1];
    assert_eq!(restore["args"], json!(["restore", "--at-start", "--missing-only"]));
    assert_eq!(restore["image"], concat!("localhost/hellojohn-backup:", env!("CARGO_PKG_VERSION")));
    assert_eq!(restore["env"], node["containers"][0]["env"]);
    let has = |list: &Value, item: Value| list.as_array().unwrap().contains(&item);
    for (pod, containers) in [(node, 2), (seed, 1), (backup, 1)] {
        assert_eq!(pod["containers"].as_array().unwrap().len(), containers);
        assert_eq!(pod["initContainers"][0]["name"], "agent");
        assert_eq!(pod["serviceAccountName"], fresh["ServiceAccount/hellojohn"]["metadata"]["name"]);
        assert!(has(&pod["volumes"], json!({"name": "hellojohn-secrets", "csi": {"driver": "vault"}})));
        let file = json!({"name": "STORAGE_DSN_FILE", "value": "/run/hellojohn-secrets/STORAGE_DSN"});
        assert!(has(&pod["containers"][0]["env"], file) && pod["containers"][0]["envFrom"].is_null());
    }
}

/// The values of an installation with `cloudNativePG`, and these besides.
fn with_cloudnative_pg(mut values: Value) -> Value {
    values["trial"] = json!({"enabled": false});
    values["existingSecret"] = json!("mine");
    values["nodeCertificate"] = json!({"existingSecret": "node"});
    values["cloudNativePG"]["enabled"] = json!(true);
    values["cloudNativePG"].as_object_mut().unwrap().entry("image").or_insert(json!("postgresql:15"));
    values
}

#[tokio::test]
async fn cloudnative_pg_keeps_acknowledged_writes_and_takes_further_settings() {
    let Some(helm) = Helm::find().await else { return };
    assert!(!helm.render(&json!({})).unwrap().contains_key("Cluster/hellojohn-db"));
    let values =
        json!({"cloudNativePG": {"spec": {"postgresql": {"parameters": {"max_connections": "300"}}}}});
    let objects = helm.render(&with_cloudnative_pg(values)).unwrap();
    let cluster = &objects["Cluster/hellojohn-db"];
    assert_eq!(cluster["metadata"]["annotations"]["helm.sh/resource-policy"], "keep");
    let spec = &cluster["spec"];
    assert_eq!(spec["instances"], 3);
    assert_eq!(node_setting(&objects, "POSTGRES_EXPECTED_STANDBYS"), Some("2"));
    let postgresql = json!({
        "synchronous": {"method": "any", "number": 1, "dataDurability": "required", "failoverQuorum": true},
        "parameters": {
            "max_connections": "300", "max_slot_wal_keep_size": "8192MB", "archive_timeout": "0",
            "checkpoint_timeout": "15min", "max_wal_size": "2048MB", "wal_compression": "lz4",
        },
    });
    assert_eq!(spec["postgresql"], postgresql);
    let owner = &spec["bootstrap"]["initdb"]["owner"];
    assert_eq!(
        spec["managed"]["roles"],
        json!([{"name": owner, "login": true, "inRoles": ["pg_read_all_stats"]}])
    );
}

#[tokio::test]
async fn an_absent_standby_cannot_fill_the_volume_of_cloudnative_pg() {
    let Some(helm) = Helm::find().await else { return };
    for (values, limit, archive_timeout) in [
        (json!({"size": "2.5Gi"}), "1024MB", Some("0")),
        (json!({"size": "50G"}), "19073MB", Some("0")),
        (json!({"spec": {"storage": {"size": "5Ti"}}}), "2097152MB", Some("0")),
        (json!({"spec": {"walStorage": {"size": "5000Mi"}}}), "2000MB", Some("0")),
        (json!({"spec": {"plugins": [{"name": "archiver", "isWALArchiver": true}]}}), "8192MB", None),
    ] {
        let objects = helm.render(&with_cloudnative_pg(json!({ "cloudNativePG": values }))).unwrap();
        let parameters = &objects["Cluster/hellojohn-db"]["spec"]["postgresql"]["parameters"];
        assert_eq!(parameters["max_slot_wal_keep_size"], limit);
        assert_eq!(parameters["archive_timeout"].as_str(), archive_timeout);
    }
}

#[tokio::test]
async fn the_wal_of_cloudnative_pg_fits_the_volume_and_the_version() {
    let Some(helm) = Helm::find().await else { return };
    for (size, image, most, compression) in [
        ("500Mi", "postgresql:14.12-bookworm", "128MB", "on"),
        ("10Gi", "registry:14/postgresql:17", "1024MB", "lz4"),
        ("5Ti", "postgresql:15-minimal-trixie", "4096MB", "lz4"),
    ] {
        let values = json!({"cloudNativePG": {"size": size, "image": image}});
        let objects = helm.render(&with_cloudnative_pg(values)).unwrap();
        let parameters = &objects["Cluster/hellojohn-db"]["spec"]["postgresql"]["parameters"];
        assert_eq!(parameters["max_wal_size"], most);
        assert_eq!(parameters["wal_compression"], compression);
    }
}

#[tokio::test]
async fn every_command_gets_the_dsn_of_cloudnative_pg_and_passes_its_policy() {
    let Some(helm) = Helm::find().await else { return };
    let values = json!({
        "seed": {"volume": {"configMap": {"name": "tenants"}}}, "networkPolicy": {"enabled": true},
        "backup": {"schedule": "@daily", "existingClaim": "backups"},
    });
    let objects = helm.render(&with_cloudnative_pg(values)).unwrap();
    let admitted = &objects["NetworkPolicy/hellojohn-db"]["spec"]["ingress"][0]["from"][0]["podSelector"];
    // Kubernetes expands only a variable that comes earlier.
    let dsn = [
        json!({"name": "CNPG_URI", "valueFrom": {"secretKeyRef": {"name": "hellojohn-db-app", "key": "uri"}}}),
        json!({"name": "STORAGE_DSN", "value": "$(CNPG_URI)?sslmode=verify-full&sslrootcert=/run/hellojohn-database/ca.crt"}),
    ];
    let mount =
        json!({"name": "hellojohn-database", "mountPath": "/run/hellojohn-database", "readOnly": true});
    let ca = json!({"secretName": "hellojohn-db-ca", "items": [{"key": "ca.crt", "path": "ca.crt"}]});
    let backup = &objects["CronJob/hellojohn-backup"]["spec"]["jobTemplate"];
    for owner in [&objects["StatefulSet/hellojohn"], &objects["Job/hellojohn-seed"], backup] {
        let pod = &owner["spec"]["template"];
        let (container, volumes) = (&pod["spec"]["containers"][0], &pod["spec"]["volumes"]);
        assert!(container["env"].as_array().unwrap().ends_with(&dsn));
        assert!(container["volumeMounts"].as_array().unwrap().contains(&mount));
        assert!(volumes.as_array().unwrap().contains(&json!({"name": mount["name"], "secret": ca})));
        for (label, value) in admitted["matchLabels"].as_object().unwrap() {
            assert_eq!(&pod["metadata"]["labels"][label], value);
        }
    }
}

#[tokio::test]
async fn a_job_applies_the_files_of_a_config_map() {
    let Some(helm) = Helm::find().await else { return };
    let values =
        json!({"apply": {"files": {"acme/tenant.yaml": "name: Acme\n"}, "prune": true, "message": "$(KEY)"}});
    let objects = helm.render(&values).unwrap();
    let pod = &objects["Job/hellojohn-apply"]["spec"]["template"]["spec"];
    let (container, item) = (&pod["containers"][0], &pod["volumes"][1]["configMap"]["items"][0]);
    assert_eq!(item["path"], "acme/tenant.yaml");
    assert_eq!(objects["ConfigMap/hellojohn-apply"]["data"][text(&item["key"])], "name: Acme\n");
    let directory = &container["volumeMounts"][1]["mountPath"];
    assert_eq!(
        container["args"],
        json!(["apply", directory, "--mint-token", "--message=$$(KEY)", "--prune"])
    );
}

#[tokio::test]
async fn the_console_has_an_ingress_and_the_policy_opens_only_what_is_listed() {
    let Some(helm) = Helm::find().await else { return };
    let peers = json!([{"podSelector": {"matchLabels": {"app": "ingress"}}}]);
    let values = json!({
        "console": {"enabled": true, "publicUrl": "https://console.example.com", "ingress": {"enabled": true}},
        "networkPolicy": {"enabled": true, "consoleFrom": peers},
    });
    let objects = helm.render(&values).unwrap();
    assert_eq!(objects["Ingress/hellojohn-console"]["spec"]["rules"][0]["host"], "console.example.com");
    let rules = json!([
        {"ports": [{"port": 8200}], "from": [{"podSelector": objects["StatefulSet/hellojohn"]["spec"]["selector"]}]},
        {"ports": [{"port": 8080}, {"port": 50051}]},
        {"ports": [{"port": 9080}], "from": peers},
    ]);
    assert_eq!(objects["NetworkPolicy/hellojohn"]["spec"]["ingress"], rules);
}

#[tokio::test]
async fn the_alerts_read_only_the_job_of_their_release() {
    let (Some(helm), Some(place)) = (Helm::find().await, find_prometheus().await) else { return };
    let page = "https://manual.example.net/operate/alerts.html";
    let values =
        json!({"monitoring": {"enabled": true, "disabledAlerts": ["HellojohnNoBackup"], "runbookUrl": page}});
    let objects = helm.render(&values).unwrap();
    let monitor = &objects["ServiceMonitor/hellojohn"]["spec"];
    for (label, value) in monitor["selector"]["matchLabels"].as_object().unwrap() {
        assert_eq!(&objects["Service/hellojohn-peers"]["metadata"]["labels"][label], value);
    }
    let scope = format!("{{job={}", monitor["endpoints"][0]["relabelings"][0]["replacement"]);
    let spec = &objects["PrometheusRule/hellojohn"]["spec"];
    for rule in spec["groups"][0]["rules"].as_array().unwrap() {
        let expr = text(&rule["expr"]);
        let of_process = usize::from(expr.starts_with("up{") || expr.contains("process_"));
        assert_eq!(expr.matches(&scope).count(), expr.matches("hellojohn_").count() + of_process, "{expr}");
        assert_ne!(rule["alert"], "HellojohnNoBackup");
        assert!(!expr.contains("patroni") && !expr.contains("etcd"), "{expr}");
        let link = format!("{page}#{}", text(&rule["alert"]).to_lowercase());
        assert_eq!(text(&rule["annotations"]["runbook_url"]), link);
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, spec.to_string()).unwrap();
    let checked =
        Command::new(place.join("promtool")).args(["check", "rules"]).arg(file.path()).output().unwrap();
    assert!(checked.status.success(), "{checked:?}");
}

#[tokio::test]
async fn wrong_values_are_named() {
    let Some(helm) = Helm::find().await else { return };
    for (values, named) in [
        (json!({"nodes": 4}), "/nodes"),
        (json!({"nodes": 5, "replicas": 4}), "replicas is less than nodes"),
        (json!({"grpc": {"mutualTls": true}}), "grpc.mutualTls needs grpc.tlsSecret"),
        (json!({"backup": {"schedule": "@daily"}}), "backup.schedule needs a place"),
        (json!({"restore": {"enabled": true}}), "restore.enabled needs an archive"),
        (json!({"firstAdministrator": {"email": "ann@example.com"}}), "firstAdministrator needs both"),
        (json!({"console": {"ingress": {"enabled": true}}}), "console.ingress needs"),
        (json!({"cloudNativePG": {"enabled": true}}), "trial and cloudNativePG"),
        (with_cloudnative_pg(json!({"cloudNativePG": {"image": ""}})), "cloudNativePG.image is not set"),
        (with_cloudnative_pg(json!({"cloudNativePG": {"spec": {"instances": 2}}})), "/spec/instances"),
        (with_cloudnative_pg(json!({"settings": {"STORAGE_DSN_FILE": "/dsn"}})), "STORAGE_DSN_FILE is set"),
        (
            with_cloudnative_pg(json!({"extraEnv": [{"name": "DATABASE_URL", "value": "planted"}]})),
            "DATABASE_URL is set",
        ),
        (json!({"replicaCount": 5}), "replicaCount"),
        (json!({"publicUrl": ""}), "publicUrl is not set"),
        (json!({"publicUrl": "https://id.example.com/"}), "/publicUrl"),
        (json!({"persistence": {"size": "2 GB"}}), "/persistence/size"),
        (json!({"trial": {"enabled": false}}), "existingSecret is not set"),
        (json!({"trial": {"enabled": false}, "existingSecret": "mine"}), "nodeCertificate is not set"),
        (json!({"ingress": {"enabled": true}}), "trustedProxies is empty"),
        (json!({"settings": {"CLUSTER_NODES": "a=b:1"}}), "settings.CLUSTER_NODES is decided by the chart"),
        (json!({"settings": {"SMTP_PASSWORD": "planted"}}), "settings.SMTP_PASSWORD is a secret"),
    ] {
        let message = helm.render(&values).unwrap_err();
        assert!(message.contains(named) && !message.contains("planted"), "{values}: {message}");
    }
}
