"""A FastMCP server that accepts the tokens of ISSUER. It names no scopes and no algorithm."""

import json
import os
import socket
from urllib.request import urlopen

import uvicorn
from fastmcp import FastMCP
from fastmcp.server.auth import RemoteAuthProvider
from fastmcp.server.auth.providers.jwt import JWTVerifier
from fastmcp.server.dependencies import get_access_token
from pydantic import AnyHttpUrl

listener = socket.create_server(("127.0.0.1", 0))
origin = f"http://127.0.0.1:{listener.getsockname()[1]}"
issuer, resource = os.environ["ISSUER"], f"{origin}/mcp"
with urlopen(f"{issuer}/.well-known/openid-configuration") as discovery:
    jwks_uri = json.load(discovery)["jwks_uri"]
verifier = JWTVerifier(jwks_uri=jwks_uri, issuer=issuer, audience=resource)
server = FastMCP("wiki", auth=RemoteAuthProvider(verifier, [AnyHttpUrl(issuer)], origin))


@server.tool
def which_client() -> str:
    token = get_access_token()
    assert token is not None
    return token.client_id


print(resource, flush=True)
uvicorn.Server(uvicorn.Config(server.http_app(), log_level="warning")).run([listener])
