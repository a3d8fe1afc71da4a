"""The check that needs a real browser, because no server sees a URL's fragment."""

import os
from typing import Any

import aiohttp

from checks import expect
from node import EMAIL, PASSWORD, Site
from stage import PATIENCE, Program, Stage, reserve_port, until

ENTER = "\ue007"
ARGUMENTS = [
    "--headless=new",
    "--disable-gpu",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    # The browser ends with chromedriver.
    "--remote-debugging-pipe",
    # Nobody sees the toolbar, and its pages take much processor time.
    "--disable-features=InitialWebUI,WebUIReloadButton,WebUIOmniboxPopup,WebUIOmniboxAimPopup,PreloadTopChromeWebUI",
    *(["--no-sandbox"] if os.geteuid() == 0 else []),
]


async def fragment_survives_the_login(stage: Stage, site: Site) -> None:
    port, link = reserve_port(), f"{site.origin}/x/y?a=1#/dash/7"

    async def send(method: str, path: str, body: object = None) -> Any:
        async with aiohttp.request(method, f"http://127.0.0.1:{port}{path}", json=body) as response:
            value = (await response.json())["value"]
        if not response.ok:
            raise aiohttp.ClientError(f"{path}: {value['message']}")
        return value

    async def is_ready() -> bool:
        return bool((await send("GET", "/status"))["ready"])

    async def is_at_the_site() -> bool:
        return bool((await send("GET", f"{session}/url")).startswith(f"{site.origin}/x/"))

    async with stage.run("chromium", Program(["chromedriver", f"--port={port}"], {}), is_ready):
        capabilities = {
            "acceptInsecureCerts": True,
            "timeouts": {"implicit": PATIENCE * 1000},
            "goog:chromeOptions": {"args": [*ARGUMENTS, f"--user-data-dir={stage.directory / 'profile'}"]},
        }
        created = await send("POST", "/session", {"capabilities": {"alwaysMatch": capabilities}})
        session = f"/session/{created['sessionId']}"
        try:
            await send("POST", f"{session}/url", {"url": link})
            for selector, text in [("#email", EMAIL), ("#password", PASSWORD + ENTER)]:
                found = await send("POST", f"{session}/element", {"using": "css selector", "value": selector})
                (element,) = found.values()
                await send("POST", f"{session}/element/{element}/value", {"text": text})
            await until("the site in Chromium", is_at_the_site)
            expect("the URL after the login", await send("GET", f"{session}/url"), link)
        finally:
            await send("DELETE", session)
