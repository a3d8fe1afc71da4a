"""The files of `deployments/`, changed only in ports, addresses and paths."""

import re
from collections.abc import Mapping
from pathlib import Path

from stage import LOGIN_HOST, Program, Stage, nginx, reserve_port

LOAD_BALANCERS = ["haproxy", "nginx", "caddy", "traefik"]


def load_balancer(name: str, deployments: Path, stage: Stage, port: int, node_port: int) -> Program:
    console, closed = reserve_port(), reserve_port()

    def read(changes: Mapping[str, str]) -> dict[str, str]:
        files = {path.name: path.read_text() for path in (deployments / name).iterdir()}
        for shipped, ours in changes.items():
            if not any(shipped in text for text in files.values()):
                raise ValueError(f"deployments/{name} has no {shipped!r} any more")
            files = {file: text.replace(shipped, ours) for file, text in files.items()}
        return {file: localize(text) for file, text in files.items()}

    def localize(text: str) -> str:
        # One node stands for all three. It has no gRPC, and its console is not used.
        text = re.sub(r"192\.0\.2\.\d+:8080", f"127.0.0.1:{node_port}", text)
        text = re.sub(r"192\.0\.2\.\d+:\d+", f"127.0.0.1:{closed}", text)
        text = re.sub(r"(login|console)\.example\.net", LOGIN_HOST, text)
        return text.replace(f"/etc/{name}/", f"{stage.directory}/")

    match name:
        case "haproxy":
            changes = {
                # That user exists only where the package is installed, and only root can become it.
                "  user haproxy\n  group haproxy\n": "",
                "/run/haproxy/": "unix@",
                "bind :443": f"bind 127.0.0.1:{port}",
                "bind :9443": f"bind 127.0.0.1:{console}",
                "abns@hellojohn-requests": f"abns@hellojohn-{port}",
            }
            return Program(["haproxy", "-db", "-f", "haproxy.cfg"], read(changes))
        case "nginx":
            changes = {
                "listen 443": f"listen 127.0.0.1:{port}",
                "listen 9443": f"listen 127.0.0.1:{console}",
            }
            return nginx("include hellojohn.conf;", read(changes))
        case "caddy":
            changes = {
                "/var/lib/caddy/": "",
                "login.example.net {": f"login.example.net:{port} {{\n\tbind 127.0.0.1",
                ":9443 {": f":{console} {{\n\tbind 127.0.0.1",
            }
            return Program(["caddy", "run", "--config", "Caddyfile"], read(changes))
        case _:
            changes = {
                "/etc/traefik/hellojohn.yaml": "hellojohn.yaml",
                '":443"': f"127.0.0.1:{port}",
                '":9443"': f"127.0.0.1:{console}",
            }
            return Program(["traefik", "--configFile=traefik.yaml"], read(changes))
