"""The official client for Python logs in, calls a tool, refreshes and calls it again.

It registers unless METADATA_URL is set.
"""

import asyncio
import os

from mcp import Client
from mcp.client.oauth import BrowserAuth, ServerSettings
from mcp.types import TextContent


async def main() -> None:
    visits: list[str] = []

    async def open_url(url: str) -> None:
        visits.append(url)
        print("visit", url, flush=True)

    metadata_url = os.environ["METADATA_URL"] or None
    resource = os.environ["RESOURCE"]
    as_published = ServerSettings(
        redirect_uri="http://127.0.0.1:0/callback", allow_fixed_redirect_uri=True
    )
    auth = BrowserAuth(
        "Agent",
        client_metadata_url=metadata_url,
        server_settings={resource: as_published} if metadata_url else None,
        open_url=open_url,
    )
    expected = [TextContent(text=os.environ["CLIENT_ID"])]
    async with Client(resource, auth=auth) as client:
        for call in ["after the login", "after a refresh"]:
            result = await client.call_tool("which_client")
            assert result.content == expected, (call, result)
    assert len(visits) == 1, visits


asyncio.run(main())
input()  # The test answers the visit.
print("done")
