"""The load of scripts/benchmarks/events. Reads an administrator's token from stdin.

Arguments: listeners, users to disable, seconds to idle, the port for changes, and port and
process id of the listeners' node. The exit code is 3 when an aim is missed.
"""

import asyncio
import base64
import json
import os
import random
import statistics
import sys
import time
from collections import defaultdict
from pathlib import Path
from typing import Any

LISTENERS, SAMPLES, IDLE_SECONDS = map(int, sys.argv[1:4])
ADMIN_PORT, PAGE_PORT, PAGE_PID = map(int, sys.argv[4:])
ADMIN = sys.stdin.read().strip()
HOST = "127.0.0.1"
LISTENERS_OF_USER = 5
TEXT, PING, PONG = 1, 9, 10

# When a user's first page, and the webhook, have learned that the user is disabled.
arrivals: dict[tuple[str, str], asyncio.Queue[float]] = defaultdict(asyncio.Queue)


async def read_http(reader: asyncio.StreamReader) -> tuple[bytes, bytes]:
    head = (await reader.readuntil(b"\r\n\r\n")).lower()
    length = head.partition(b"\ncontent-length:")[2].partition(b"\r")[0]
    return head, await reader.readexactly(int(length or 0))


async def call(port: int, request: str, document: object) -> Any:
    """Repeats a refused request. The pauses count towards the measured time."""
    body = json.dumps(document)
    bearer = f"Authorization: Bearer {ADMIN}\r\n" if "/admin/" in request else ""
    for _ in range(20):
        reader, writer = await asyncio.open_connection(HOST, port)
        writer.write(
            f"{request} HTTP/1.1\r\nHost: {HOST}\r\nConnection: close\r\n"
            f"{bearer}Content-Length: {len(body)}\r\n\r\n{body}".encode()
        )
        head, answer = await read_http(reader)
        writer.close()
        if head.startswith(b"http/1.1 2"):
            return json.loads(answer)
        await asyncio.sleep(0.5)
    raise RuntimeError(f"{request}: {answer!r}")


async def webhook(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    _, body = await read_http(reader)
    arrivals["webhook", json.loads(body)["user_id"]].put_nowait(time.monotonic())
    writer.write(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
    writer.close()


def frame(opcode: int, payload: bytes) -> bytes:
    """A client's frame (RFC 6455 §5.2). A mask of zeros leaves the payload as it is."""
    size = len(payload)
    length = bytes([0x80 | size]) if size < 126 else b"\xfe" + size.to_bytes(2, "big")
    return bytes([0x80 | opcode]) + length + bytes(4) + payload


async def listen(user: str, token: str, ready: asyncio.Event) -> None:
    reader, writer = await asyncio.open_connection(HOST, PAGE_PORT)
    writer.write(
        f"GET /v1/me/events HTTP/1.1\r\nHost: {HOST}\r\nConnection: Upgrade\r\n"
        "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        f"Sec-WebSocket-Key: {base64.b64encode(os.urandom(16)).decode()}\r\n\r\n".encode()
    )
    head, body = await read_http(reader)
    if not head.startswith(b"http/1.1 101"):
        raise RuntimeError(f"no WebSocket: {body!r}")
    writer.write(frame(TEXT, token.encode()))
    while True:
        first, size = await reader.readexactly(2)
        if size == 126:
            size = int.from_bytes(await reader.readexactly(2), "big")
        opcode, payload = first & 15, await reader.readexactly(size)
        if opcode == PING:
            writer.write(frame(PONG, payload))
        elif opcode != TEXT:
            raise RuntimeError(f"a listener was closed: {payload!r}")
        elif json.loads(payload)["type"] == "logout":
            arrivals["WebSocket", user].put_nowait(time.monotonic())
            writer.close()
            return
        else:
            ready.set()


def account(number: int) -> dict[str, str]:
    return {
        "tenant_id": "crowd",
        "client_id": "web",
        "email": f"user{number}@example.com",
        "password": "correct horse battery staple",
    }


def megabytes(field: str) -> float:
    status = Path(f"/proc/{PAGE_PID}/status").read_text()
    return int(status.partition(f"{field}:")[2].split()[0]) * 1024 / 1e6


async def create_tenant(webhook_port: int) -> None:
    hook = {
        "url": f"http://{HOST}:{webhook_port}/",
        "secret": "whsec_" + base64.b64encode(os.urandom(32)).decode(),
        "events": ["user.disabled"],
    }
    tenant = {"settings": {"events": {}, "webhooks": {"bench": hook}}}
    await call(PAGE_PORT, "PUT /v1/admin/tenants/crowd", tenant)
    client = {"scopes": ["openid"]}
    await call(PAGE_PORT, "PUT /v1/admin/tenants/crowd/clients/web", client)


async def measure_delays(users: list[str]) -> float:
    """Prints the delays from the start of each request, and returns the worst in ms."""
    delays: dict[str, list[float]] = {"WebSocket": [], "webhook": []}
    for user in users:
        # Otherwise each change would come at the same point of the nodes' timers.
        await asyncio.sleep(random.uniform(0, 0.3))
        began = time.monotonic()
        request = f"POST /v1/admin/users/{user}/disable?tenant_id=crowd"
        await call(ADMIN_PORT, request, {})
        for receiver, times in delays.items():
            times.append((await arrivals[receiver, user].get() - began) * 1000)
    for receiver, times in delays.items():
        figures = f"median {statistics.median(times):.0f} ms, worst {max(times):.0f} ms"
        print(f"| from disabling a user to the {receiver} | {figures} |")
    return max(map(max, delays.values()))


async def main() -> bool:
    server = await asyncio.start_server(webhook, HOST, 0)
    await create_tenant(server.sockets[0].getsockname()[1])
    print("| measure | result |\n|---|---|")
    print(f"| memory of the node without listeners | {megabytes('VmRSS'):.0f} MB |")
    turns = asyncio.Semaphore(8)
    listeners: list[asyncio.Task[None]] = []

    async def add_user(first: int) -> str:
        async with turns:
            made = await call(PAGE_PORT, "POST /v1/auth/register", account(first))
            tokens = await call(PAGE_PORT, "POST /v1/auth/login", account(first))
            user: str = made["user"]["id"]
            for _ in range(min(LISTENERS_OF_USER, LISTENERS - first)):
                ready = asyncio.Event()
                listening = listen(user, tokens["access_token"], ready)
                listeners.append(group.create_task(listening))
                await ready.wait()
            return user

    # The group fails as soon as one listener is closed.
    async with asyncio.TaskGroup() as group:
        firsts = range(0, LISTENERS, LISTENERS_OF_USER)
        users = await asyncio.gather(*map(add_user, firsts))
        await asyncio.sleep(IDLE_SECONDS)
        memory = megabytes("VmHWM")
        print(f"| its peak with {len(listeners):,} idle listeners | {memory:.0f} MB |")
        began = time.monotonic()
        await call(PAGE_PORT, "POST /v1/auth/login", account(0))
        print(f"| a login at that node | {(time.monotonic() - began) * 1000:.0f} ms |")
        worst = await measure_delays(users[:SAMPLES])
        for listener in listeners:
            listener.cancel()
    return memory < 400 and worst < 1000


if not asyncio.run(asyncio.wait_for(main(), 600)):
    sys.exit(3)
