"""The load of scripts/benchmarks/login. Arguments: hash or storm, the node's port, its pid and that of PostgreSQL."""

import asyncio
import ctypes
import ctypes.util
import json
import os
import random
import re
import socket
import sys
import time
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import suppress
from pathlib import Path
from statistics import median
from typing import NamedTuple
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import Request, urlopen

PORT, NODE, POSTGRES = map(int, sys.argv[2:])
URL = f"http://127.0.0.1:{PORT}"
PASSWORD = "correct horse battery staple"
QUICK = os.environ.get("HJ_BENCH_QUICK") == "1"
TURNS, CALLS, IDLE = (1, 1, 0) if QUICK else (5, 10, 60)
STORM, SECONDS = (4, 1) if QUICK else (5000, 30)
PATIENCE = 120
MISSED = 3
ARGON2ID = 2


class Figure(NamedTuple):
    name: str
    value: float
    limit: float | None = None


def credentials(tenant: str) -> bytes:
    user = {"email": "ada@example.com", "password": PASSWORD}
    return json.dumps({"tenant_id": tenant, "client_id": tenant, **user}).encode()


def login(tenant: str) -> Request:
    return Request(f"{URL}/v1/auth/login", credentials(tenant))


def send(request: Request, retries: int = 10 if QUICK else 0) -> bytes:
    """A quick run retries, because the database of a busy machine can time out."""
    try:
        with urlopen(request, timeout=PATIENCE) as answer:
            return bytes(answer.read())
    except HTTPError as error:
        if not retries or error.code not in (503, 504):
            raise
    time.sleep(1 + random.random())
    return send(request, retries - 1)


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
    if not QUICK and (ratio < 0.25 or megabytes("VmHWM") < 64):
        sys.exit("the logins were too cheap for the default cost; unset ARGON2_*")
    time.sleep(IDLE)
    print(f"The times are processor time, as medians of {TURNS} alternating turns of {CALLS} calls.")
    print("Both make 3 passes over 64 MiB on one thread: hellojohn in 2 lanes, libsodium in 1.")
    return [
        Figure("a login, with PostgreSQL, ms", median(ours)),
        Figure("libsodium's Argon2id, ms", median(theirs)),
        Figure("ratio to libsodium", ratio, 1.5),
        # A hash's 64 MiB that were not freed would break this limit.
        Figure(f"memory {IDLE} seconds after the last login, MB", megabytes("VmRSS"), 80),
    ]


def milliseconds(request: Request) -> float:
    began = time.monotonic()
    send(request)
    return (time.monotonic() - began) * 1000


def bystander(
    name: str, request: Request, pause: float, most_median: float | None = None, most_p99: float = 200
) -> list[Figure]:
    """Repeats a request during the storm, each time on a new connection."""
    times: list[float] = []
    end = time.monotonic() + SECONDS
    while not times or time.monotonic() < end:
        try:
            times.append(milliseconds(request))
        except OSError as error:
            sys.exit(f"{name} failed during the storm: {error}")
        # A fixed pause would meet the running hashes at the same point each time.
        time.sleep(random.uniform(0, 2 * pause))
    return [
        Figure(f"{name}: median, ms", median(times), most_median),
        Figure(f"{name}: p99 of {len(times):,}, ms", sorted(times)[len(times) * 99 // 100], most_p99),
        Figure(f"{name}: slowest, ms", max(times)),
    ]


def post(path: str, body: bytes, *headers: str) -> bytes:
    head = f"POST {path} HTTP/1.1", f"host: 127.0.0.1:{PORT}", f"content-length: {len(body)}"
    return "\r\n".join([*head, *headers, "", ""]).encode() + body


def storm_requests() -> list[bytes]:
    """Logins at the API and at the hosted page, in turn."""
    path = "/t/storm/login"
    with urlopen(URL + path, timeout=PATIENCE) as page:
        cookie = page.headers["set-cookie"].split(";")[0]
        token = re.findall('name="csrf_token" value="(.*?)"', page.read().decode())[0]
    form = urlencode({"csrf_token": token, "email": "ada@example.com", "password": PASSWORD})
    headers = f"cookie: {cookie}", "content-type: application/x-www-form-urlencoded"
    api = post("/v1/auth/login", credentials("storm"))
    # Equal forms would count as one that was sent twice.
    return [post(path, f"{form}&user={n}".encode(), *headers) if n % 2 else api for n in range(STORM)]


def begin(request: bytes) -> socket.socket:
    """Sends as soon as it has connected. Silent connections would fill the listener while this process is busy."""
    connection = socket.socket()
    connection.settimeout(PATIENCE)
    connection.connect(("127.0.0.1", PORT))
    connection.sendall(request)
    connection.setblocking(False)
    return connection


async def storm_user(request: bytes, connection: socket.socket, counts: Counter[str]) -> None:
    """Obeys Retry-After, and keeps the connection meanwhile, as a browser does."""
    attempt = "first attempts"
    while True:
        with connection:
            head = (await asyncio.get_running_loop().sock_recv(connection, 4096)).decode("latin-1")
            if head.startswith(("HTTP/1.1 200", "HTTP/1.1 303")):
                counts[f"{attempt} that logged in"] += 1
                return
            if not head.startswith("HTTP/1.1 503"):
                raise ValueError(head[:200])
            counts[f"{attempt} answered 503"] += 1
            await asyncio.sleep(int(head.split("retry-after:")[1].split()[0]) + random.random())
        attempt, connection = "retries", begin(request)


def most_open_files() -> list[Figure]:
    files, end = 0, time.monotonic() + SECONDS
    while time.monotonic() < end:
        files = max(files, len(os.listdir(f"/proc/{NODE}/fd")))
        time.sleep(0.1)
    return [Figure("most open files and connections", files, 4300)]


async def storm_users(requests: list[bytes]) -> list[Figure]:
    counts: Counter[str] = Counter()
    began = time.monotonic()
    users = [asyncio.create_task(storm_user(request, begin(request), counts)) for request in requests]
    sending = time.monotonic() - began
    done, _ = await asyncio.wait(users, timeout=PATIENCE if QUICK else SECONDS)
    if errors := [error for user in done if (error := user.exception())]:
        sys.exit(f"{len(errors)} logins of the storm failed, such as {errors[0]!r}")
    if unanswered := STORM - counts["first attempts that logged in"] - counts["first attempts answered 503"]:
        sys.exit(f"{unanswered} logins of the storm got no answer")
    return [
        Figure("time to send all first attempts, ms", sending * 1000),
        *(Figure(name, count) for name, count in sorted(counts.items())),
        Figure("most memory, MB", megabytes("VmHWM"), 300 + 68 * len(os.sched_getaffinity(NODE))),
    ]


def userinfo(tenant: str) -> Request:
    token = json.loads(send(login(tenant)))["access_token"]
    return Request(f"{URL}/userinfo", headers={"authorization": f"Bearer {token}"})


def storm() -> list[Figure]:
    calm_ms = round(median(milliseconds(login("calm")) for _ in range(CALLS)))
    before = Figure("a login before the storm: median, ms", calm_ms)
    bystanders = [
        ("userinfo at the same tenant", userinfo("storm"), 0.02),
        ("userinfo at another tenant", userinfo("calm"), 0.02),
        # It waits for a running hash, and then needs its own. Behind the storm's queue it would wait for 32.
        ("a login at another tenant", login("calm"), 0.05, 2.5 * calm_ms, 10 * calm_ms),
    ]
    requests = storm_requests()
    # Processes of their own, so that their times leave out the storm's event loop.
    with ProcessPoolExecutor(len(bystanders) + 1) as pool:
        watchers = [pool.submit(most_open_files), *(pool.submit(bystander, *each) for each in bystanders)]
        figures = asyncio.run(storm_users(requests))
        figures += [figure for watcher in watchers for figure in watcher.result()]
    print(f"One tenant gets {STORM:,} logins at once, half at the API and half at the hosted page.")
    print(
        f"Refused users obey `Retry-After`. For {SECONDS} seconds, three other users each repeat a request."
    )
    return [*figures, before]


def main() -> None:
    try:
        figures = storm() if sys.argv[1] == "storm" else beside_libsodium()
    except HTTPError as error:
        sys.exit(f"{error.url}: {error.read().decode()}")
    print("\n| figure | measured |\n|---|---:|")
    for name, value, _ in figures:
        print(f"| {name} | {round(value, 2 if value < 100 else 0):,g} |")
    missed = [
        f"{name} is above {limit:,}" for name, value, limit in figures if limit is not None and value > limit
    ]
    if missed and not QUICK:
        print(f"missed: {'; '.join(missed)}", file=sys.stderr)
        sys.exit(MISSED)


if __name__ == "__main__":
    main()
