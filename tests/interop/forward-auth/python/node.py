"""One node of hellojohn, with a tenant, a user, and a client for each site."""

import asyncio
import json
import signal
import subprocess
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp

from stage import SITE_HOSTS, Program, Stage, reserve_port

EMAIL = "ann@example.com"
PASSWORD = "correct horse battery"
# The clients differ in this value, so a check at the wrong client shows.
LEVELS = {"wiki": "Editor", "docs": "Reader"}


@dataclass(frozen=True)
class Site:
    host: str
    port: int
    # The printed lines, by their place in the proxy's configuration.
    steps: dict[str, str]
    # The headers with a value that the application must receive.
    identity: dict[str, str]

    @property
    def origin(self) -> str:
        return f"https://{self.host}:{self.port}"


class Node:
    def __init__(self, binary: Path, stage: Stage) -> None:
        self.port = reserve_port()
        self._binary, self._stage = str(binary), stage
        self._data = stage.directory / "data"
        self._token = self._user_id = ""

    @asynccontextmanager
    async def run(self, public_url: str) -> AsyncIterator[None]:
        # All logins come from one IP address, faster than the rate limit allows.
        settings = [
            f"SERVER_PUBLIC_URL={public_url}",
            "TRUSTED_PROXIES=127.0.0.1/32",
            "RATE_ENABLED=0",
        ]
        dev = [self._binary, "dev", f"--data={self._data}", f"--port={self.port}"]
        # After SIGTERM, the node also stops its PostgreSQL.
        program = Program(["env", *settings, *dev], {}, signal.SIGTERM)
        async with self._stage.run("node", program, self._mint_token):
            await self._send("PUT", "tenants/acme", {"settings": {"groups": {"staff": {}}}})
            user = {"tenant_id": "acme", "email": EMAIL, "password": PASSWORD}
            created = await self._send("POST", "users", {**user, "email_verified": True})
            self._user_id = created["user"]["id"]
            await self._send("POST", "tenants/acme/groups/staff/members", {"add": [self._user_id]})
            yield

    async def add_site(self, client: str, preset: str, port: int) -> Site:
        host, level = SITE_HOSTS[client], LEVELS[client]
        # The user has no team, so nothing replaces a forged `X-Team`.
        headers = {"X-Level": f"by_role:staff={level}", "X-Team": "custom.team"}
        printed = await self._admin(
            *["clients", "put", "--tenant=acme", client, f"--for={preset}", "--output=json"],
            *[f"--url=https://{host}:{port}", "--allow=staff"],
            f"--proxy={json.dumps({'headers': headers})}",
        )
        steps = json.loads(printed)["application"]["steps"]
        identity = {
            "remote-id": self._user_id,
            "remote-user": "ann",
            "remote-email": EMAIL,
            "remote-groups": "staff",
            "x-level": level,
        }
        return Site(host, port, {step["place"]: step["lines"] for step in steps}, identity)

    async def _mint_token(self) -> bool:
        async with aiohttp.request("GET", f"http://127.0.0.1:{self.port}/readyz") as response:
            response.raise_for_status()
        try:
            self._token = (await self._admin("mint-token")).strip()
        except RuntimeError:
            # A node is ready a moment before its keys are on its disk.
            return False
        return True

    async def _admin(self, *arguments: str) -> str:
        process = await asyncio.create_subprocess_exec(
            *[self._binary, f"--env-file={self._data / 'env'}", "admin", *arguments],
            cwd=self._stage.directory,
            env={"HELLOJOHN_BEARER": self._token} if self._token else {},
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
        )
        output, errors = await process.communicate()
        if process.returncode:
            raise RuntimeError(f"{' '.join(arguments)}: {(output + errors).decode()}")
        return output.decode()

    async def _send(self, method: str, path: str, body: object) -> Any:
        url = f"http://127.0.0.1:{self.port}/v1/admin/{path}"
        headers = {"Authorization": f"Bearer {self._token}"}
        async with aiohttp.request(method, url, json=body, headers=headers) as response:
            text = await response.text()
        if not response.ok:
            raise RuntimeError(f"{method} {path}: {response.status} {text}")
        return json.loads(text or "null")
