use std::path::Path;

use hellojohn_config::{Inputs, load};
use hellojohn_control::Timestamp;
use hellojohn_domain::runtime::clock::{ManualClock, SystemClock};
use rcgen::{CertificateParams, KeyPair, date_time_ymd};

use super::*;

/// What is found out about a node with these settings.
fn found(settings: &[(&str, &str)]) -> (Vec<String>, Vec<String>) {
    let keys = [
        ("SIGNING_MASTER_KEY", "0123456789abcdef0123456789abcdef-signing"),
        ("SECRETBOX_MASTER_KEY", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="),
    ];
    let env = keys.iter().chain(settings).map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    let loaded = load(&Inputs { env: env.collect(), ..Inputs::default() }).unwrap();
    let clock: Arc<dyn Clock> = Arc::new(SystemClock);
    let findings = check(&loaded.config, &clock);
    (findings.refusals.iter().map(ToString::to_string).collect(), findings.warnings)
}

fn written(directory: &Path, name: &str, text: impl AsRef<[u8]>) -> String {
    let path = directory.join(name);
    std::fs::write(&path, text).unwrap();
    path.to_str().unwrap().to_owned()
}

#[test]
fn a_plain_configuration_has_no_findings() {
    assert_eq!(found(&[("STORAGE_DSN", "postgres://app@db/app")]), (Vec::new(), Vec::new()));
}

#[test]
fn an_empty_password_list_or_template_is_a_warning() {
    let directory = tempfile::tempdir().unwrap();
    let (refusals, warnings) = found(&[
        ("SECURITY_PASSWORD_BLACKLIST_PATH", &written(directory.path(), "reset.txt", "\r\n")),
        ("EMAIL_TEMPLATES_DIR", directory.path().to_str().unwrap()),
    ]);
    assert!(refusals.is_empty(), "{refusals:?}");
    assert!(
        warnings[0].contains("no passwords") && warnings[1].contains("reset.txt is empty"),
        "{warnings:?}"
    );
}

#[test]
fn every_file_that_the_start_refuses_is_told_at_once() {
    let directory = tempfile::tempdir().unwrap();
    let (ours, other) = (KeyPair::generate().unwrap(), KeyPair::generate().unwrap());
    let certificate =
        CertificateParams::new(["localhost".to_owned()]).unwrap().self_signed(&ours).unwrap().pem();
    let no_certificate = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    let templates = tempfile::tempdir().unwrap();
    written(templates.path(), "reset.txt", "one\n{{ lnik }}");
    let languages = tempfile::tempdir().unwrap();
    let utf16: Vec<u8> =
        "\u{feff}own_name=Italiano\r\nhelp\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    written(languages.path(), "it.properties", utf16);
    let (refusals, _) = found(&[
        ("SERVER_TLS_CERT_FILE", &certificate),
        ("SERVER_TLS_KEY_FILE", &other.serialize_pem()),
        ("SECURITY_PASSWORD_BLACKLIST_PATH", &written(directory.path(), "blacklist", b"caf\xe9")),
        ("SERVER_LANGUAGES_DIR", languages.path().to_str().unwrap()),
        ("EMAIL_TEMPLATES_DIR", templates.path().to_str().unwrap()),
        ("SMTP_CA_FILE", no_certificate),
        ("STORAGE_DSN", "postgres://app@db/app?sslmod=require"),
    ]);
    let expected = [
        "SERVER_TLS_CERT_FILE and SERVER_TLS_KEY_FILE do not make",
        "SECURITY_PASSWORD_BLACKLIST_PATH",
        "it.properties: line 2: it has no `=`",
        "reset.txt, line 2: ",
        "SMTP_CA_FILE",
        "STORAGE_DSN: the DSN has the unknown parameter \"sslmod\"",
    ];
    assert_eq!(refusals.len(), expected.len(), "{refusals:#?}");
    for (refusal, expected) in refusals.iter().zip(expected) {
        assert!(refusal.contains(expected), "{refusal}");
    }
}

/// As the start does it: the certificate must be of the CA, and carry the name of the node.
#[test]
fn the_peer_certificates_are_tried() {
    let directory = tempfile::tempdir().unwrap();
    let names = ["node1".to_owned(), "node2".to_owned()];
    hellojohn_host::certs::generate(
        directory.path(),
        &names,
        &hellojohn_host::certs::CertificateOptions::default(),
        &SystemClock,
    )
    .unwrap();
    let path = |file: &str| directory.path().join(file).to_str().unwrap().to_owned();
    let node1 = |certificate: &str, ca: &str| {
        found(&[
            ("CLUSTER_MODE", "embedded"),
            ("NODE_ID", "node1"),
            ("CLUSTER_NODES", "node1=node1:8201,node2=node2:8201,node3=node3:8201"),
            ("RAFT_TLS_ENABLE", "1"),
            ("RAFT_TLS_CERT_FILE", &path(&format!("{certificate}.pem"))),
            ("RAFT_TLS_KEY_FILE", &path(&format!("{certificate}-key.pem"))),
            ("RAFT_TLS_CA_FILE", ca),
        ])
    };
    assert_eq!(node1("node1", &path("ca.pem")), (Vec::new(), Vec::new()));
    let (refusals, _) = node1("node2", &path("ca.pem"));
    assert!(refusals[0].contains("SAN DNS:node1"), "{refusals:?}");

    let mut old = CertificateParams::new(Vec::new()).unwrap();
    old.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    old.not_after = date_time_ymd(2020, 1, 1);
    let old = old.self_signed(&KeyPair::generate().unwrap()).unwrap().pem();
    let both = written(directory.path(), "both.pem", old + &std::fs::read_to_string(path("ca.pem")).unwrap());
    let (refusals, warnings) = node1("node1", &both);
    assert_eq!(refusals, Vec::<String>::new());
    assert!(warnings[0].contains("expired at 2020-01-01"), "{warnings:?}");

    let long_ago = ManualClock::at(Timestamp::from_secs(SystemClock.now().secs() - 826 * 86_400));
    let options = hellojohn_host::certs::CertificateOptions { overwrite: true, extra_sans: Vec::new() };
    hellojohn_host::certs::generate(directory.path(), &names, &options, &long_ago).unwrap();
    let (refusals, warnings) = node1("node1", &path("ca.pem"));
    assert_eq!(refusals, Vec::<String>::new());
    assert!(
        warnings[0].contains("expired at") && warnings[0].contains("renew RAFT_TLS_CERT_FILE"),
        "{warnings:?}"
    );
}

#[test]
fn a_file_that_connections_to_postgresql_cannot_use_is_told() {
    let directory = tempfile::tempdir().unwrap();
    let certificate = "-----BEGIN CERTIFICATE-----\nMA==\n-----END CERTIFICATE-----\n";
    let warned = |text: &str| {
        let path = written(directory.path(), "ca.pem", text);
        found(&[("STORAGE_DSN", &format!("postgres://app@db/app?sslmode=verify-full&sslrootcert={path}"))]).1
    };
    assert_eq!(warned(certificate), Vec::<String>::new());
    assert_eq!(warned(&format!("\u{feff}{certificate}")), Vec::<String>::new());
    assert!(warned("")[0].contains("holds no certificate"));
}
