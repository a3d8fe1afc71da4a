"""Protects two https sites with each proxy, which asks hellojohn through each shipped load balancer.

It needs PostgreSQL, and traefik, caddy, nginx, haproxy and chromedriver on the PATH.
The exit code is 1 if a check fails.
"""

import argparse
import asyncio
import shutil
import sys
import tempfile
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack
from pathlib import Path

import aiohttp

from application import Application
from checks import CheckFailed, Visitor, new_session
from chromium import fragment_survives_the_login
from load_balancers import LOAD_BALANCERS, load_balancer
from node import Node, Site
from site_proxies import PRESETS, site_proxy
from stage import LOGIN_HOST, SITE_HOSTS, Stage, reserve_port

# Each proxy and each load balancer at least once. As load balancers, Traefik drops the most headers, and
# Caddy responds with 200 to the site's host, which ext_authz sends by default.
SOME_PAIRS = [
    ("traefik", "traefik"),
    ("nginx", "traefik"),
    ("caddy", "haproxy"),
    ("envoy", "nginx"),
    ("envoy-ext-authz", "caddy"),
]
ALL_PAIRS = [(preset, balancer) for balancer in LOAD_BALANCERS for preset in PRESETS]


def report(what: str, failures: Sequence[str]) -> bool:
    print(f"{what}: {'FAILED' if failures else 'ok'}", *failures, sep="\n  ", flush=True)
    return not failures


async def check_pairs(
    binary: Path, deployments: Path, stage: Stage, pairs: Sequence[tuple[str, str]]
) -> bool:
    node, application, port = Node(binary, stage), Application(), reserve_port()
    public_url = f"https://{LOGIN_HOST}:{port}"
    results: list[bool] = []
    async with AsyncExitStack() as stack:
        await stack.enter_async_context(node.run(public_url))
        await stack.enter_async_context(application.run())
        stranger = await stack.enter_async_context(new_session(stage))

        def responds(url: str, is_right: Callable[[int], bool]) -> Callable[[], Awaitable[bool]]:
            async def holds() -> bool:
                async with stranger.get(url, allow_redirects=False) as response:
                    return is_right(response.status)

            return holds

        sites: dict[str, list[Site]] = {}

        async def start_proxy(preset: str) -> None:
            site_port = reserve_port()
            added = [await node.add_site(client, preset, site_port) for client in SITE_HOSTS]
            proxy = site_proxy(preset, added, stage, application.port)
            # Traefik listens before it has read its routes.
            has_routes = responds(added[0].origin, lambda status: status != 404)
            await stack.enter_async_context(stage.run(f"proxy-{preset}", proxy, has_routes))
            sites[preset] = added

        # The load balancers take turns on the port of the node's public URL.
        for balancer in LOAD_BALANCERS:
            program = load_balancer(balancer, deployments, stage, port, node.port)
            is_ready = responds(f"{public_url}/livez", lambda status: status == 200)
            async with stage.run(f"balancer-{balancer}", program, is_ready):
                for preset in [preset for preset, paired in pairs if paired == balancer]:
                    try:
                        if preset not in sites:
                            await start_proxy(preset)
                        async with new_session(stage, keeps_cookies=True) as browser:
                            failures = await Visitor(browser, stranger, application).check(sites[preset])
                    except (RuntimeError, ValueError, TimeoutError) as error:
                        failures = [str(error)]
                    results.append(report(f"{preset} behind {balancer}", failures))
                if balancer == "haproxy" and "caddy" in sites:
                    failures = []
                    try:
                        await fragment_survives_the_login(stage, sites["caddy"][0])
                    except (CheckFailed, aiohttp.ClientError, TimeoutError) as error:
                        failures = [str(error)]
                    results.append(report("a fragment in Chromium", failures))
    return all(results)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="the program hellojohn")
    parser.add_argument("deployments", type=Path, help="the directory with the load balancers' files")
    parser.add_argument("--all", action="store_true", help="check every pair")
    arguments = parser.parse_args()
    binary, pairs = arguments.binary.resolve(), ALL_PAIRS if arguments.all else SOME_PAIRS
    directory = Path(tempfile.mkdtemp(prefix="forward-auth-"))
    # For root, PostgreSQL runs as another user.
    directory.chmod(0o755)
    holds = False
    try:
        holds = asyncio.run(check_pairs(binary, arguments.deployments, Stage(directory, binary), pairs))
    finally:
        if holds:
            shutil.rmtree(directory)
        else:
            print(f"The configurations and logs are in {directory}.")
    return 0 if holds else 1


if __name__ == "__main__":
    sys.exit(main())
