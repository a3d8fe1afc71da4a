"""The load of scripts/bench-login. Arguments: hash or storm, the node's port, its pid and that of PostgreSQL."""

import asyncio
import ctypes
import ctypes.util
import json
import os
import random
import sys
import time
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import suppress
from pathlib import Path
from statistics import median
from urllib.error import HTTPError
from urllib.request import Request, urlopen

PORT, NODE, POSTGRES = map(int, sys.argv[2:])
URL = f"http://127.0.0.1:{PORT}"
PASSWORD = "correct horse battery staple"
TURNS, CALLS = 5, 10
STORM, SECONDS = 5000, 25
ARGON2ID = 2

# A name, a value, and its limit if it has one.
Figure = tuple[str, float, float | None]


def credentials(tenant: str) -> bytes:
    user = {"email": "ada@example.com", "password": PASSWORD}
    return json.dumps({"tenant_id": tenant, "client_id": tenant, **user}).encode()


def login(tenant: str) -> Request:
    return Request(f"{URL}/v1/auth/login", credentials(tenant))


def send(request: Request) -> bytes:
    with urlopen(request, timeout=SECONDS) as answer:
        return bytes(answer.read())


def megabytes(field: str) -> float:
    status = Path(f"/proc/{NODE}/status").read_text()
    return int(status.split(f"{field}:")[1].split()[0]) * 1024 / 1e6


def server_seconds() -> float:
    """The processor time of the node, PostgreSQL and its children."""
    ticks = 0
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            fields = stat.read_text().rpartition(")")[2].split()
            if int(stat.parent.name) in (NODE, POSTGRES) or int(fields[1]) == POSTGRES:
                ticks += sum(map(int, fields[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


def beside_libsodium() -> list[Figure]:
    name = ctypes.util.find_library("sodium")
    sodium = ctypes.CDLL(name or sys.exit("libsodium is missing; install libsodium23"))
    sodium.sodium_init()
    output, size = ctypes.create_string_buffer(32), ctypes.c_uint64
    inputs = PASSWORD.encode(), size(len(PASSWORD)), bytes(16), size(3), size(64 << 20)
    ours, theirs = [], []
    for _ in range(TURNS):
        began = server_seconds()
        for _ in range(CALLS):
            send(login("calm"))
        ours.append((server_seconds() - began) * 1000 / CALLS)
        began = time.process_time()
        for _ in range(CALLS):
            if sodium.crypto_pwhash(output, size(32), *inputs, ARGON2ID):
                sys.exit("libsodium could not hash")
        theirs.append((time.process_time() - began) * 1000 / CALLS)
    ratio = median(ours) / median(theirs)
    if ratio < 0.25 or megabytes("VmHWM") < 64:
        sys.exit("the logins were too cheap for the default cost; unset ARGON2_*")
    time.sleep(33)
    print(f"Processor time, median of {TURNS} alternating turns of {CALLS} calls.")
    print("Both make 3 passes over 64 MiB on one thread: we in 2 lanes, libsodium in 1.")
    return [
        ("a login, with PostgreSQL, ms", median(ours), None),
        ("libsodium's Argon2id, ms", median(theirs), None),
        ("ratio", ratio, 1),
        ("memory 33 seconds after the last login, MB", megabytes("VmRSS"), 50),
    ]


def bystander(name: str, request: Request, pause: float) -> list[Figure]:
    """Repeats a request during the storm, each time on a new connection."""
    times, failed, end = [], 0, time.monotonic() + SECONDS
    while (began := time.monotonic()) < end:
        try:
            send(request)
        except OSError:
            failed += 1
        times.append((time.monotonic() - began) * 1000)
        time.sleep(pause)
    return [
        (f"{name}: median, ms", median(times), None),
        (f"{name}: p99 of {len(times)}, ms", sorted(times)[len(times) * 99 // 100], 200),
        (f"{name}: failed", failed, 0),
    ]


async def storm_user(counts: Counter[str]) -> None:
    """Obeys Retry-After, and keeps the connection meanwhile, as a browser does."""
    body, attempt = credentials("storm"), "first attempts"
    start = f"POST /v1/auth/login HTTP/1.1\r\nhost: 127.0.0.1:{PORT}\r\n"
    while True:
        reader, writer = await asyncio.open_connection("127.0.0.1", PORT)
        try:
            writer.write(f"{start}content-length: {len(body)}\r\n\r\n".encode() + body)
            head = (await reader.readuntil(b"\r\n\r\n")).decode()
            status = head.split()[1]
            counts[f"{attempt} answered {status}"] += 1
            if status == "200":
                return
            if status != "503":
                raise ValueError(head)
            wait = int(head.split("retry-after:")[1].split()[0])
            await asyncio.sleep(wait + random.random())
        finally:
            writer.close()
        attempt = "retries"


async def storm_users() -> list[Figure]:
    counts: Counter[str] = Counter()
    users = [asyncio.create_task(storm_user(counts)) for _ in range(STORM)]
    files, end = 0, time.monotonic() + SECONDS
    while time.monotonic() < end:
        files = max(files, len(os.listdir(f"/proc/{NODE}/fd")))
        await asyncio.sleep(0.1)
    answered = counts["first attempts answered 200"] + counts["first attempts answered 503"]
    broken = sum(1 for user in users if user.done() and user.exception())
    return [
        *((name, count, None) for name, count in sorted(counts.items())),
        ("first attempts with neither answer", STORM - answered, 0),
        ("users who met another error", broken, 0),
        ("most open files and connections", files, 4300),
        ("most memory, MB", megabytes("VmHWM"), 300 + 68 * len(os.sched_getaffinity(NODE))),
    ]


def storm() -> list[Figure]:
    token = json.loads(send(login("storm")))["access_token"]
    userinfo = Request(f"{URL}/userinfo", headers={"authorization": f"Bearer {token}"})
    send(userinfo)
    # Processes of their own, so that their times leave out the storm's event loop.
    with ProcessPoolExecutor(2) as pool:
        session = pool.submit(bystander, "userinfo at the same tenant", userinfo, 0.02)
        other = pool.submit(bystander, "a login at another tenant", login("calm"), 0.05)
        print(f"The first {SECONDS} seconds after {STORM} logins at once at one tenant.")
        return asyncio.run(storm_users()) + session.result() + other.result()


def main() -> None:
    try:
        figures = storm() if sys.argv[1] == "storm" else beside_libsodium()
    except HTTPError as error:
        sys.exit(f"{error.url}: {error.read().decode()}")
    print("\n| figure | measured | limit |\n|---|---:|---:|")
    for name, value, limit in figures:
        print(f"| {name} | {round(value, 2):g} | {'' if limit is None else limit} |")
    missed = [name for name, value, limit in figures if limit is not None and value > limit]
    if missed:
        sys.exit(f"above the limit: {'; '.join(missed)}")


if __name__ == "__main__":
    main()
