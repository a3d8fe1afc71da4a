"""Sends many requests at once through a proxy, and fails unless each gets 200: burst.py PORT REQUESTS.

It also plays the three nodes, at the ports after that of the proxy.
"""

import asyncio
import resource
import sys
from collections import Counter
from contextlib import closing, suppress

# Longer than HAProxy takes to cut the requests of a node whose health checks get no connection.
HOLD_SECONDS = 7


async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with closing(writer), suppress(OSError, asyncio.IncompleteReadError, asyncio.CancelledError):
        if (await reader.readuntil(b"\r\n\r\n")).startswith(b"POST /slow "):
            await asyncio.sleep(HOLD_SECONDS)
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")


async def post(port: int, path: str) -> str:
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    with closing(writer):
        writer.write(f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n".encode())
        return (await reader.readline()).decode()[9:12] or "no response"


async def send_burst(port: int, requests: int) -> Counter[str]:
    for node in (1, 2, 3):
        await asyncio.start_server(respond, "127.0.0.1", port + node, backlog=requests)
    while await post(port, "/") != "200":
        await asyncio.sleep(0.1)
    return Counter(await asyncio.gather(*(post(port, "/slow") for _ in range(requests))))


_, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
statuses = asyncio.run(asyncio.wait_for(send_burst(int(sys.argv[1]), int(sys.argv[2])), 120))
if set(statuses) != {"200"}:
    sys.exit(f"not every request got 200: {dict(statuses)}")
