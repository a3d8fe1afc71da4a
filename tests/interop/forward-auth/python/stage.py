"""The directory, the certificate and the processes of one run."""

import asyncio
import os
import signal
import socket
import ssl
import subprocess
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path

import aiohttp

PATIENCE = 60
# Browsers resolve every name below `localhost` to this machine.
SITE_HOSTS = {"wiki": "wiki.localhost", "docs": "docs.localhost"}
LOGIN_HOST = "localhost"

_reserved: list[socket.socket] = []


def reserve_port() -> int:
    """A port that the kernel gives to no other test. A server with SO_REUSEADDR can listen on it."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    _reserved.append(holder)
    return int(holder.getsockname()[1])


async def until(what: str, holds: Callable[[], Awaitable[bool]]) -> None:
    deadline, last_error = time.monotonic() + PATIENCE, None
    while time.monotonic() < deadline:
        try:
            if await holds():
                return
        except aiohttp.ClientError as error:
            last_error = error
        await asyncio.sleep(0.05)
    raise TimeoutError(f"waited {PATIENCE} s for {what}") from last_error


@dataclass(frozen=True)
class Program:
    """A command, and the files of its working directory."""

    command: Sequence[str]
    files: Mapping[str, str]
    # After SIGTERM, a proxy waits for its connections.
    stop_signal: signal.Signals = signal.SIGKILL


class Stage:
    def __init__(self, directory: Path, binary: Path) -> None:
        self.directory = directory
        names = [f"--san={host}" for host in SITE_HOSTS.values()]
        command = [str(binary), "cluster", "certs", f"--out={directory}"]
        subprocess.run([*command, f"--node={LOGIN_HOST}", *names], check=True, capture_output=True)
        self.ca = directory / "ca.pem"
        self.key = directory / "hellojohn-key.pem"
        self.certificate = directory / "hellojohn.pem"
        (directory / f"{LOGIN_HOST}-key.pem").rename(self.key)
        # HAProxy wants both in one file.
        certificate = (directory / f"{LOGIN_HOST}.pem").read_text()
        self.certificate.write_text(certificate + self.key.read_text())
        self.tls = ssl.create_default_context(cafile=self.ca)

    @asynccontextmanager
    async def run(
        self, name: str, program: Program, is_ready: Callable[[], Awaitable[bool]]
    ) -> AsyncIterator[None]:
        """Runs the program during the block. Its output is in `NAME.log`."""
        home, log = self.directory / name, self.directory / f"{name}.log"
        home.mkdir()
        for file, text in program.files.items():
            (home / file).write_text(text)
        environment = {
            "HOME": str(home),
            "PATH": f"{os.environ['PATH']}:/usr/sbin",
            "SSL_CERT_FILE": str(self.ca),
        }
        with log.open("wb") as output:
            process = await asyncio.create_subprocess_exec(
                *program.command,
                cwd=home,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

        async def has_started() -> bool:
            if process.returncode is not None:
                raise RuntimeError(f"{name} has ended:\n{log.read_text()}")
            return await is_ready()

        try:
            await until(name, has_started)
            yield
        finally:
            if process.returncode is None:
                process.send_signal(program.stop_signal)
            await asyncio.wait_for(process.wait(), PATIENCE)


def nginx(http_block: str, files: Mapping[str, str]) -> Program:
    """nginx with a stand-in for the nginx.conf of a distribution."""
    kinds = ["client_body", "proxy", "fastcgi", "scgi", "uwsgi"]
    paths = "".join(f"{kind}_temp_path temp;\n" for kind in kinds)
    main = "daemon off;\nmaster_process off;\npid nginx.pid;\nerror_log stderr;\nevents {}\n"
    text = f"{main}http {{\naccess_log off;\n{paths}{http_block}\n}}\n"
    command = ["nginx", "-e", "stderr", "-p", ".", "-c", "nginx.conf"]
    return Program(command, {**files, "nginx.conf": text})
