"""The steps of tests/scripts/keycloak-server/move, which starts Keycloak and builds the applications."""

import argparse
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

import differences
from keycloak_admin import KeycloakAdmin
from realm import PROBE_CALLBACK, Realm, fill_realm, log_in_to_probe
from servers import Servers, resolve_names_below_localhost
from visits import Visit, call_api, is_refused, log_in_and_out, visit_applications

METHODS = {"ann": ["password"], "bob": ["password", "totp"], "cem": ["key"], "dee": ["password", "key"]}


def say(step: str) -> None:
    print(f"==> {step}", file=sys.stderr, flush=True)


@dataclass
class Move:
    servers: Servers
    realm: Realm
    with_keycloak: dict[str, Visit] = field(default_factory=dict)
    failures: list[str] = field(default_factory=list)

    def observe_endpoints(self) -> Any:
        log_in = partial(log_in_to_probe, self.realm.users["ann"])
        return differences.observe(self.realm.issuer, "probe", self.realm.secrets["probe"], PROBE_CALLBACK, log_in)

    def visit_with_keycloak(self) -> None:
        for name, methods in METHODS.items():
            self.with_keycloak[name] = visit_applications(self.realm.users[name], self.servers.origins)
            assert self.with_keycloak[name].facts["spring methods"] == methods, name
        # Two empty claims would be equal too.
        ann, bob = self.with_keycloak["ann"].facts, self.with_keycloak["bob"].facts
        assert (ann["go login groups"], ann["go login department"], ann["go API organization"]) == (["/staff/it"], "IT", ["acme"]), ann
        assert {"reader", "editor", "operator"} <= set(ann["quarkus API roles"]), ann
        assert (ann["quarkus operations"], bob["quarkus operations"]) == (200, 403)

    def compare_visits(self, *names: str) -> None:
        for name in names:
            facts = visit_applications(self.realm.users[name], self.servers.origins).facts
            for fact, before in self.with_keycloak[name].facts.items():
                if facts[fact] != before:
                    self.failures.append(f"{name}: {fact} was {before}, and is {facts[fact]}")

    def check_refusals_and_logouts(self) -> None:
        origins, users = self.servers.origins, self.realm.users
        assert is_refused(users["eve"], origins["go"]), "a disabled user has logged in"
        assert is_refused(replace(users["bob"], totp=None), origins["go"]), "bob has logged in without TOTP"
        assert is_refused(replace(users["dee"], key=None), origins["go"]), "dee has logged in without her security key"
        for name in ("spring", "quarkus"):
            log_in_and_out(users["ann"], origins[name])

    def check_what_keycloak_has_issued(self) -> None:
        ann = self.with_keycloak["ann"]
        for name, origin in self.servers.origins.items():
            assert call_api(origin, ann.access_tokens[name]).json()["name"] == ann.facts[f"{name} API principal"]
        for name in ("spring", "quarkus"):
            assert ann.browser.open(f"{self.servers.origins[name]}/me").json()["name"] == ann.facts[f"{name} login principal"]

    @contextmanager
    def switch_to_new_node(self, name: str, *options: str) -> Iterator[None]:
        with self.servers.run_node(name):
            # Quarkus has a wildcard as its redirect URI.
            report = self.servers.import_realm(name, ["--compatible", "--keep-key", *options])
            assert report["created"] == len(self.realm.users), report
            with self.servers.run_proxy(report["proxy_rules"]["nginx"]):
                yield


def export_realm(script: str, realm: str, directory: Path, management_port: int) -> None:
    command = [script, "export", "--optimized", "--realm", realm, "--dir", str(directory)]
    command += ["--http-management-host", "127.0.0.1", "--http-management-port", str(management_port)]
    subprocess.run(command, stdout=subprocess.DEVNULL, check=True, timeout=600)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for option in ("home", "builds", "program", "keycloak-script"):
        parser.add_argument(f"--{option}", required=True)
    for option in ("port", "keycloak-port", "keycloak-pid"):
        parser.add_argument(f"--{option}", required=True, type=int)
    options = parser.parse_args()
    servers = Servers(Path(options.home), Path(options.builds), options.program, options.port, options.keycloak_port)
    resolve_names_below_localhost()
    # A timeout must stop the servers too.
    signal.signal(signal.SIGTERM, signal.default_int_handler)

    with ExitStack() as applications:
        with servers.run_proxy():
            say("filling the realm")
            move = Move(servers, fill_realm(KeycloakAdmin(servers.keycloak_url, "admin", "shop"), servers.origins))
            say("users log in at Keycloak")
            applications.enter_context(servers.run_applications(move.realm))
            move.visit_with_keycloak()
            move.check_refusals_and_logouts()
            keycloak_endpoints = move.observe_endpoints()
        say("stopping Keycloak, and exporting the realm")
        os.kill(options.keycloak_pid, signal.SIGTERM)
        export_realm(options.keycloak_script, "shop", servers.home / "export", options.port + 2)

        say("the login pages stay on Keycloak's host, so that passkeys work")
        with move.switch_to_new_node("same-host", "--public-url", servers.keycloak_url):
            move.check_what_keycloak_has_issued()
            move.compare_visits(*METHODS)
            move.check_refusals_and_logouts()

        say("the login pages move to hellojohn's host")
        with move.switch_to_new_node("other-host"):
            move.check_what_keycloak_has_issued()
            move.compare_visits("ann", "bob")
            move.check_refusals_and_logouts()
            move.failures += differences.compare(keycloak_endpoints, move.observe_endpoints())

            say("the applications restart, and read hellojohn's discovery document")
            applications.close()
            with servers.run_applications(move.realm):
                move.compare_visits("ann")
                move.check_refusals_and_logouts()
    if move.failures:
        sys.exit("\n".join(dict.fromkeys(move.failures)))


if __name__ == "__main__":
    main()
