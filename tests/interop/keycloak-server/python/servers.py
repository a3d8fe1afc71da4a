"""Starts the servers of the move on loopback: nginx, hellojohn and the three applications."""

import json
import os
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from browser import Browser
from realm import Realm

START_SECONDS = 300
APPLICATIONS = ("spring", "quarkus", "go")


def resolve_names_below_localhost() -> None:
    """Browsers resolve them by themselves, but not every machine does."""
    resolve = socket.getaddrinfo

    def resolve_locally(host: Any, *arguments: Any, **options: Any) -> Any:
        return resolve("127.0.0.1" if str(host).endswith(".localhost") else host, *arguments, **options)

    socket.getaddrinfo = resolve_locally


def is_serving(url: str) -> bool:
    try:
        return Browser().send("GET", url).status != 503
    except OSError:
        return False


@dataclass
class Servers:
    # It has the certificates, and gets the logs.
    home: Path
    builds: Path
    program: str
    # The first of six.
    port: int
    keycloak_port: int

    @property
    def keycloak_url(self) -> str:
        return f"https://sso.localhost:{self.port}"

    @property
    def node_url(self) -> str:
        return f"https://localhost:{self.port + 1}"

    @property
    def origins(self) -> dict[str, str]:
        return {name: f"http://127.0.0.1:{self.port + 3 + index}" for index, name in enumerate(APPLICATIONS)}

    @contextmanager
    def run(self, name: str, url: str, command: list[str], variables: dict[str, str]) -> Iterator[None]:
        with (self.home / "logs" / f"{name}.log").open("a") as log:
            process = subprocess.Popen(command, cwd=self.home, env=os.environ | variables, stdout=log, stderr=log)
        try:
            deadline = time.monotonic() + START_SECONDS
            while not is_serving(url):
                assert process.poll() is None and time.monotonic() < deadline, f"{name} did not start"
                time.sleep(0.3)
            yield
        finally:
            process.terminate()
            try:
                process.wait(60)
            except subprocess.TimeoutExpired:
                process.kill()

    @contextmanager
    def run_proxy(self, rule: str = "") -> Iterator[None]:
        """Serves Keycloak's host, with the rule that the import has printed."""
        rule = rule.replace("/etc/ssl/certs/ca-certificates.crt", "ca.pem")
        temporary = "".join(f"{kind}_temp_path nginx-{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (self.home / "nginx.conf").write_text(f"""
            daemon off; master_process off; pid nginx.pid; error_log stderr;
            events {{}}
            http {{
                access_log logs/nginx.log; {temporary}
                server {{
                    listen 127.0.0.1:{self.port} ssl; ssl_certificate server.pem; ssl_certificate_key server.key;
                    location = /proxy-ready {{ return 204; }}
                    {rule}
                    location / {{
                        proxy_pass http://127.0.0.1:{self.keycloak_port};
                        proxy_set_header Host $http_host;
                        proxy_set_header X-Forwarded-Proto $scheme;
                    }}
                }}
            }}""")
        with self.run("nginx", f"{self.keycloak_url}/proxy-ready", ["nginx", "-p", str(self.home), "-c", "nginx.conf"], {}):
            yield

    @contextmanager
    def run_node(self, name: str) -> Iterator[None]:
        """Starts an empty installation in the directory `name`."""
        command = [self.program, "dev", "--data", name, "--port", str(self.port + 1), "--console-port", str(self.port + 2)]
        settings = {"SERVER_TLS_CERT_FILE": "server.pem", "SERVER_TLS_KEY_FILE": "server.key", "TRUSTED_PROXIES": "127.0.0.1,::1"}
        with self.run(name, f"{self.node_url}/readyz", command, settings):
            yield

    def import_realm(self, node: str, options: list[str]) -> Any:
        files = sorted(str(file) for file in (self.home / "export").glob("*.json"))
        command = [self.program, "--env-file", f"{node}/env", "import", "keycloak", *files, "--keycloak-url", self.keycloak_url]
        command += ["--url", self.node_url, "--out", f"{node}-config", "--output", "json", *options]
        result = subprocess.run(command, cwd=self.home, capture_output=True, text=True, check=False, timeout=START_SECONDS)
        assert result.returncode == 0, result.stdout + result.stderr
        return json.loads(result.stdout)

    @contextmanager
    def run_applications(self, realm: Realm) -> Iterator[None]:
        (self.home / "hosts").write_text("127.0.0.1 localhost sso.localhost\n")
        java = [f"{os.environ['JAVA_HOME']}/bin/java", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-Djdk.net.hosts.file=hosts"]
        java += ["-Djavax.net.ssl.trustStore=trust.p12", "-Djavax.net.ssl.trustStorePassword=changeit"]
        ports = {name: origin.rpartition(":")[2] for name, origin in self.origins.items()}
        oauth2 = "-Dspring.security.oauth2"
        spring = [
            "-Dserver.address=127.0.0.1",
            f"-Dserver.port={ports['spring']}",
            f"{oauth2}.client.provider.keycloak.issuer-uri={realm.issuer}",
            f"{oauth2}.client.registration.keycloak.client-id=spring",
            f"{oauth2}.client.registration.keycloak.client-secret={realm.secrets['spring']}",
            f"{oauth2}.client.registration.keycloak.scope=openid",
            f"{oauth2}.resourceserver.jwt.issuer-uri={realm.issuer}",
        ]
        quarkus = [
            "-Dquarkus.http.host=127.0.0.1",
            f"-Dquarkus.http.port={ports['quarkus']}",
            f"-Dquarkus.oidc.auth-server-url={realm.issuer}",
            "-Dquarkus.oidc.client-id=quarkus",
            f"-Dquarkus.oidc.credentials.secret={realm.secrets['quarkus']}",
            "-Dquarkus.oidc.application-type=hybrid",
            # Keycloak's ID tokens have no roles.
            "-Dquarkus.oidc.roles.source=accesstoken",
            "-Dquarkus.oidc.logout.path=/logout",
            "-Dquarkus.oidc.logout.post-logout-path=/bye",
        ]
        go = {"ADDRESS": f"127.0.0.1:{ports['go']}", "ISSUER": realm.issuer, "CLIENT_SECRET": realm.secrets["go"]}
        commands = {
            "spring": ([*java, *spring, "-jar", f"{self.builds}/spring/target/spring.jar"], {}),
            "quarkus": ([*java, *quarkus, "-jar", f"{self.builds}/quarkus/target/quarkus-app/quarkus-run.jar"], {}),
            "go": ([f"{self.builds}/go/application"], go),
        }
        with ExitStack() as running:
            for name, (command, variables) in commands.items():
                running.enter_context(self.run(name, f"{self.origins[name]}/bye", command, variables))
            yield
