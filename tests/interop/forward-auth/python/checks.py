"""What must hold for two sites behind one proxy and one load balancer."""

import hashlib
import html
import io
import random
import re
import socket
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any

import aiohttp
from aiohttp.abc import AbstractResolver, ResolveResult
from yarl import URL

from application import Application
from node import EMAIL, PASSWORD, Site
from stage import PATIENCE, Stage

METHODS = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"]
PAGE = "/reports/a%20b?year=2026&next=%2F"
PAGE_LOAD = {"Accept": "text/html", "Sec-Fetch-Mode": "navigate"}
FORGED = dict.fromkeys(
    [
        *["Remote-Id", "Remote-User", "Remote-Name", "Remote-Email", "Remote-Groups"],
        *["Remote_User", "Remote_Name", "X-Level", "X_Level", "X-Team", "X_Team"],
    ],
    "forged",
)
UPLOAD = random.randbytes(20 * 1024 * 1024)
UPLOAD_SHA256 = hashlib.sha256(UPLOAD).hexdigest()


class CheckFailed(Exception):
    pass


def expect(what: str, actual: object, expected: object) -> None:
    if actual != expected:
        raise CheckFailed(f"{what} is {actual!r}, not {expected!r}")


class LoopbackResolver(AbstractResolver):
    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        return [
            ResolveResult(hostname=host, host="127.0.0.1", port=port, family=socket.AF_INET, proto=0, flags=0)
        ]

    async def close(self) -> None:
        pass


def new_session(stage: Stage, keeps_cookies: bool = False) -> aiohttp.ClientSession:
    connector = aiohttp.TCPConnector(ssl=stage.tls, resolver=LoopbackResolver())
    return aiohttp.ClientSession(
        connector=connector,
        cookie_jar=aiohttp.CookieJar(quote_cookie=False) if keeps_cookies else aiohttp.DummyCookieJar(),
        timeout=aiohttp.ClientTimeout(total=PATIENCE),
        requote_redirect_url=False,
    )


class Visitor:
    """`browser` keeps the user's cookies. `stranger` sends only those that a check gives it."""

    def __init__(
        self, browser: aiohttp.ClientSession, stranger: aiohttp.ClientSession, application: Application
    ) -> None:
        self._browser, self._stranger, self._application = browser, stranger, application

    async def check(self, sites: Sequence[Site]) -> list[str]:
        """Returns a line for each check that fails."""
        failures: list[str] = []

        async def holds(check: Callable[..., Awaitable[None]], site: Site, *more: object) -> bool:
            try:
                await check(site, *more)
            except (CheckFailed, aiohttp.ClientError, TimeoutError) as error:
                failures.append(f"{site.host}: {check.__name__}: {str(error) or repr(error)}")
                return False
            return True

        async def log_in_everywhere() -> bool:
            return all([await holds(self.login_returns_to_the_page, site) for site in sites])

        for site in sites:
            await holds(self.refuses_every_method, site, FORGED | {"X-Hellojohn-Uri": "/"})
        if not await log_in_everywhere():
            return failures
        for site, other in zip(sites, reversed(sites), strict=True):
            await holds(self.every_method_has_the_identity, site)
            await holds(self.application_learns_origin_and_caller, site)
            await holds(self.websocket_echoes, site)
            await holds(self.upload_arrives_whole, site)
            await holds(self.cookie_opens_no_other_site, site, other)
        await holds(self.logout_closes_every_site, sites[0], sites)
        if await log_in_everywhere():
            await holds(self.logout_closes_every_site, sites[1], sites)
        return failures

    async def refuses_every_method(self, site: Site, headers: Mapping[str, str]) -> None:
        preflight = {"Origin": "https://other.localhost", "Access-Control-Request-Method": "PUT"}
        websocket = {
            "Connection": "Upgrade",
            "Upgrade": "websocket",
            "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
        }
        requests: list[tuple[str, Mapping[str, str]]] = [(method, {}) for method in METHODS]
        requests += [("GET", PAGE_LOAD), ("POST", PAGE_LOAD), ("OPTIONS", preflight), ("GET", websocket)]
        arrived = self._application.request_count
        for method, more in requests:
            async with self._stranger.request(
                method,
                f"{site.origin}/private",
                headers={**headers, **more},
                data=b"text" if method.startswith("P") else None,
                allow_redirects=False,
            ) as response:
                if response.status not in (302, 303, 401):
                    raise CheckFailed(f"{method} with {list(more)} gets {response.status}")
        expect("the number of requests that arrived", self._application.request_count - arrived, 0)

    async def login_returns_to_the_page(self, site: Site) -> None:
        # The second site needs no form, because the user has a session at hellojohn.
        url, page = await self._open("GET", URL(site.origin + PAGE, encoded=True))
        if url.host != site.host:
            url, page = await self._submit(url, page, {"email": EMAIL, "password": PASSWORD})
        expect("the URL", str(url), site.origin + PAGE)

    async def every_method_has_the_identity(self, site: Site) -> None:
        forged = FORGED | {
            "X-Hellojohn-Origin": "https://other.localhost",
            "X-Hellojohn-Uri": "/_hellojohn/logout",
            "X-Forwarded-Uri": "/_hellojohn/logout",
        }
        # The response to HEAD has no body with a report.
        requests = [(method, forged) for method in METHODS if method != "HEAD"]
        for method, headers in [("GET", {}), *requests]:
            received = await self._send(method, site, headers, None)
            expect("the request", (received["method"], received["uri"]), (method, PAGE))
            _expect_identity(site, received)

    async def application_learns_origin_and_caller(self, site: Site) -> None:
        headers = dict((await self._send("GET", site, {}, None))["headers"])
        expect("the origin", f"{headers.get('x-forwarded-proto')}://{headers['host']}", site.origin)
        # Envoy puts another IP address of this machine in place of 127.0.0.1.
        if not headers.get("x-forwarded-for"):
            raise CheckFailed("X-Forwarded-For is missing")

    async def websocket_echoes(self, site: Site) -> None:
        async with self._browser.ws_connect(f"{site.origin}/socket", headers=FORGED) as websocket:
            _expect_identity(site, await websocket.receive_json(timeout=PATIENCE))
            await websocket.send_str("hello")
            expect("the echo", await websocket.receive_str(timeout=PATIENCE), "hello")

    async def upload_arrives_whole(self, site: Site) -> None:
        received = await self._send("POST", site, {}, io.BytesIO(UPLOAD))
        expect("the upload's SHA-256", received["sha256"], UPLOAD_SHA256)
        _expect_identity(site, received)

    async def cookie_opens_no_other_site(self, site: Site, other: Site) -> None:
        claims = {"X-Hellojohn-Origin": site.origin, "X-Forwarded-Host": f"{site.host}:{site.port}"}
        await self.refuses_every_method(other, self._copy_cookies(site) | claims)

    async def logout_closes_every_site(self, site: Site, sites: Sequence[Site]) -> None:
        copies = [(each, self._copy_cookies(each)) for each in sites]
        url, page = await self._open("GET", URL(f"{site.origin}/_hellojohn/logout"))
        url, page = await self._submit(url, page, {})
        if "You are logged out" not in page:
            raise CheckFailed(f"the logout ends at {url}")
        for each, cookies in copies:
            await self.refuses_every_method(each, cookies)

    def _copy_cookies(self, site: Site) -> dict[str, str]:
        cookies = self._browser.cookie_jar.filter_cookies(URL(site.origin))
        return {"Cookie": "; ".join(f"{name}={cookie.value}" for name, cookie in cookies.items())}

    async def _send(self, method: str, site: Site, headers: Mapping[str, str], body: object) -> Any:
        """Returns what the application received."""
        url = URL(site.origin + PAGE, encoded=True)
        async with self._browser.request(
            method, url, headers=headers, data=body, allow_redirects=False
        ) as response:
            expect(f"the status of {method}", response.status, 200)
            return await response.json()

    async def _open(self, method: str, url: URL, form: Mapping[str, str] | None = None) -> tuple[URL, str]:
        """Follows the redirects, and returns the last page."""
        async with self._browser.request(method, url, headers=PAGE_LOAD, data=form) as response:
            page = await response.text()
        if response.status != 200:
            text = " ".join(re.sub(r"(?s)<head>.*</head>|<[^>]*>", " ", page).split())
            raise CheckFailed(
                f"{response.url.with_query(None)} responds with {response.status}: {text[:200]}"
            )
        if refresh := re.search(r'http-equiv="refresh" content="0; ?url=([^"]*)"', page):
            return await self._open("GET", response.url.join(URL(html.unescape(refresh[1]), encoded=True)))
        return response.url, page

    async def _submit(self, url: URL, page: str, fields: Mapping[str, str]) -> tuple[URL, str]:
        form = re.search(r'(?s)<form method="post" action="([^"]*)"(.*?)</form>', page)
        if not form:
            raise CheckFailed(f"{url.with_query(None)} has no form")
        hidden = re.findall(r'type="hidden" name="([^"]*)" value="([^"]*)"', form[2])
        action = url.join(URL(html.unescape(form[1]), encoded=True))
        return await self._open(
            "POST", action, {**{name: html.unescape(value) for name, value in hidden}, **fields}
        )


def _expect_identity(site: Site, received: Any) -> None:
    identity = [
        (name, value)
        for name, value in received["headers"]
        if value and re.match(r"remote|x.level|x.team", name)
    ]
    expect("the identity", sorted(identity), sorted(site.identity.items()))
