"""The application behind the proxies. It has no login, and reports what it receives."""

import hashlib
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from aiohttp import web

from stage import reserve_port


class Application:
    def __init__(self) -> None:
        self.port = reserve_port()
        self.request_count = 0

    @asynccontextmanager
    async def run(self) -> AsyncIterator[None]:
        runner = web.ServerRunner(web.Server(self._respond), shutdown_timeout=1)
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", self.port).start()
        try:
            yield
        finally:
            await runner.cleanup()

    async def _respond(self, request: web.BaseRequest) -> web.StreamResponse:
        self.request_count += 1
        headers = [[name.lower(), value] for name, value in request.headers.items()]
        if request.path == "/socket":
            socket = web.WebSocketResponse()
            await socket.prepare(request)
            await socket.send_json({"headers": headers})
            async for message in socket:
                await socket.send_str(message.data)
            return socket
        digest = hashlib.sha256()
        async for chunk in request.content.iter_any():
            digest.update(chunk)
        return web.json_response(
            {
                "method": request.method,
                "uri": request.raw_path,
                "headers": headers,
                "sha256": digest.hexdigest(),
            }
        )
