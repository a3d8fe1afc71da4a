//! The proxies, and how each is started with the files that ship.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::console;
use super::protocols::grpc_address;
use crate::net::{NODES, NodePlacement};
use crate::run::DrillRun;
use hellojohn_harness::cluster::output;
use hellojohn_harness::process::NodeProcess;

/// The name of the proxy: it shows the certificate of this node.
pub(super) const HOST: &str = "node1";

/// A proxy with its configuration.
#[derive(Debug)]
pub(in crate::drills) struct Proxy {
    pub(super) program: &'static str,
    /// The argument with which it prints its version.
    version: &'static str,
    arguments: &'static [&'static str],
    /// Names and texts of its files.
    files: &'static [(&'static str, &'static str)],
    /// Addresses and paths in the files, beside those of the nodes, and what the drill puts in their place.
    places: &'static [(&'static str, &'static str)],
    /// The nodes pass administrators' writes on to the leader. Otherwise the proxy must find it.
    pub(super) nodes_forward: bool,
    /// It asks another node for keys when one dies under the request.
    pub(super) repeats_reads_of_keys: bool,
    /// It cuts the requests of a node that answers no health check.
    pub(super) cuts_silent_nodes: bool,
}

/// Name and text of a file in `deployments/`.
macro_rules! shipped {
    ($directory:literal, $name:literal) => {
        ($name, include_str!(concat!("../../../../../deployments/", $directory, "/", $name)))
    };
}

pub(in crate::drills) const HAPROXY: Proxy = Proxy {
    program: "haproxy",
    version: "-v",
    arguments: &["-db", "-f", "haproxy.cfg"],
    files: &[shipped!("haproxy", "haproxy.cfg")],
    places: &[
        ("  user haproxy\n  group haproxy\n", ""),
        ("/run/haproxy/", "unix@"),
        ("/etc/haproxy/", "{directory}/"),
        ("bind :443", "bind 127.0.0.1:{port}"),
        ("bind :9443", "bind 127.0.0.1:{console}"),
        ("abns@hellojohn-requests", "abns@hellojohn-drill-{port}"),
    ],
    nodes_forward: true,
    repeats_reads_of_keys: true,
    cuts_silent_nodes: true,
};

/// HAProxy before nodes in their default mode, in which followers refuse writes.
pub(in crate::drills) const HAPROXY_TO_LEADER: Proxy = Proxy { nodes_forward: false, ..HAPROXY };

pub(in crate::drills) const TRAEFIK: Proxy = Proxy {
    program: "traefik",
    version: "version",
    arguments: &["--configFile=traefik.yaml"],
    files: &[shipped!("traefik", "traefik.yaml"), shipped!("traefik", "hellojohn.yaml")],
    places: &[
        ("/etc/traefik/", "{directory}/"),
        ("\":9443\"", "127.0.0.1:{console}"),
        ("console.example.net", HOST),
        ("\":443\"", "127.0.0.1:{port}"),
        ("login.example.net", HOST),
    ],
    nodes_forward: true,
    repeats_reads_of_keys: false,
    cuts_silent_nodes: false,
};

pub(in crate::drills) const CADDY: Proxy = Proxy {
    program: "caddy",
    version: "version",
    arguments: &["run", "--config", "Caddyfile"],
    files: &[shipped!("caddy", "Caddyfile")],
    places: &[
        ("/var/lib/caddy/", ""),
        ("/etc/caddy/", "{directory}/"),
        (":9443 {", ":{console} {\n\tbind 127.0.0.1"),
        ("console.example.net", HOST),
        ("login.example.net {", "login.example.net:{port} {\n\tbind 127.0.0.1"),
        ("login.example.net", HOST),
    ],
    nodes_forward: true,
    repeats_reads_of_keys: true,
    cuts_silent_nodes: false,
};

pub(in crate::drills) const NGINX: Proxy = Proxy {
    program: "nginx",
    version: "-v",
    arguments: &["-e", "stderr", "-c", "{directory}/nginx.conf"],
    files: &[shipped!("nginx", "hellojohn.conf"), ("nginx.conf", include_str!("nginx.conf"))],
    places: &[
        ("/etc/nginx/", "{directory}/"),
        ("listen 9443", "listen 127.0.0.1:{console}"),
        ("console.example.net", HOST),
        ("listen 443", "listen 127.0.0.1:{port}"),
        ("login.example.net", HOST),
    ],
    nodes_forward: true,
    repeats_reads_of_keys: true,
    cuts_silent_nodes: false,
};

impl Proxy {
    /// The program on the PATH.
    pub(super) fn find(&self) -> Result<PathBuf, String> {
        find(self.program)
    }

    /// Name and version of the program.
    pub(super) fn version(&self) -> Result<String, String> {
        let said = sh(&format!("{} {} 2>&1", self.program, self.version))?;
        let mut words = said.split([' ', '/', '\n']);
        let number = words.find(|word| word.contains('.')).unwrap_or("of unknown version");
        Ok(format!("{} {number}", self.program))
    }

    /// Starts it before these nodes. Its files and its log are in the directory `name` of the drill.
    pub(super) fn start(
        &self,
        run: &mut DrillRun,
        name: &str,
        port: u16,
        nodes: &[String],
    ) -> Result<NodeProcess, String> {
        let directory = run.cluster.work().join(name);
        std::fs::create_dir_all(&directory).map_err(|error| format!("{}: {error}", directory.display()))?;
        let certificates = run.cluster.settings_mut().certificates();
        let key = read(&certificates.join(format!("{HOST}-key.pem")))?;
        // HAProxy wants both in one file; the others do not mind.
        write(&directory.join("hellojohn.pem"), &(read(&certificates.join(format!("{HOST}.pem")))? + &key))?;
        write(&directory.join("hellojohn-key.pem"), &key)?;
        let here = directory.display().to_string();
        let console_port = console::proxy_port(port).to_string();
        let fill = |text: &str| {
            text.replace("{directory}", &here)
                .replace("{port}", &port.to_string())
                .replace("{console}", &console_port)
        };
        for (name, text) in self.files_before(nodes, run.cluster.net.place())? {
            write(&directory.join(name), &fill(&text))?;
        }
        let mut command = Command::new(self.find()?);
        command.args(self.arguments.iter().map(|argument| fill(argument))).current_dir(&directory);
        // caddy keeps files in its home; the nginx of conda-forge is started by a script.
        let env = [("HOME", here.as_str()), ("PATH", "/usr/bin:/bin")];
        let env = BTreeMap::from(env.map(|(name, value)| (name.to_owned(), value.to_owned())));
        NodeProcess::start_group(command, &env, &directory.join("log"))
    }

    /// The files as they ship, but for addresses and paths.
    fn files_before(
        &self,
        nodes: &[String],
        place: NodePlacement,
    ) -> Result<Vec<(&'static str, String)>, String> {
        let mut files: Vec<_> = self.files.iter().map(|(name, text)| (*name, (*text).to_owned())).collect();
        let places = self.places.iter().map(|(shipped, ours)| ((*shipped).to_owned(), *ours));
        let nodes = nodes.iter().zip(1..).map(|(ours, node)| (format!("192.0.2.{node}:8080"), ours.as_str()));
        let grpc: Vec<String> = (0..NODES).map(|node| grpc_address(place, node)).collect();
        let grpc = grpc.iter().zip(1..).map(|(ours, node)| (format!("192.0.2.{node}:50051"), ours.as_str()));
        let consoles: Vec<String> = (0..NODES).map(|node| console::node_address(place, node)).collect();
        let consoles =
            consoles.iter().zip(1..).map(|(ours, node)| (format!("192.0.2.{node}:9080"), ours.as_str()));
        for (shipped, ours) in places.chain(nodes).chain(grpc).chain(consoles) {
            if !files.iter().any(|(_, text)| text.contains(&shipped)) {
                return Err(format!("deployments/{} has no {shipped} any more", self.program));
            }
            for (_, text) in &mut files {
                *text = text.replace(&shipped, ours);
            }
        }
        Ok(files)
    }
}

/// A program on the PATH.
pub(super) fn find(program: &str) -> Result<PathBuf, String> {
    let found = sh(&format!("command -v {program}")).map(PathBuf::from);
    found.map_err(|_| format!("{program} is not on the PATH; scripts/drill installs it where it can"))
}

fn sh(line: &str) -> Result<String, String> {
    let mut command = Command::new("sh");
    command.args(["-c", line]);
    output(command)
}

pub(super) fn read(path: &Path) -> Result<String, String> {
    std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

pub(super) fn write(path: &Path, text: &str) -> Result<(), String> {
    std::fs::write(path, text).map_err(|error| format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The drills run only the other file.
    #[test]
    fn the_haproxy_of_compose_has_the_same_health_checks() {
        let checks = |(_, text): (&str, &'static str)| {
            let lines = text.lines().skip_while(|line| *line != "frontend checks");
            lines.filter(|line| !line.trim_start().starts_with('#')).collect::<Vec<_>>()
        };
        let expected = checks(shipped!("haproxy", "haproxy.cfg"));
        assert!(!expected.is_empty());
        assert_eq!(checks(shipped!("compose", "haproxy.cfg")), expected);
    }

    #[test]
    fn every_address_and_path_of_the_shipped_files_is_replaced() {
        let nodes = ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"].map(str::to_owned);
        for proxy in [HAPROXY, TRAEFIK, CADDY, NGINX] {
            for (name, text) in proxy.files_before(&nodes, NodePlacement::Loopback).unwrap() {
                for shipped in ["192.0.2.", "example.net", "443", "/etc/", "/run/", "/var/"] {
                    assert!(!text.contains(shipped), "{name} still has {shipped}");
                }
            }
        }
    }
}
