"""Authlib with Requests, as its documentation shows it: https://docs.authlib.org"""

import os

import requests
from authlib.common.security import generate_token
from authlib.common.urls import add_params_to_uri
from authlib.integrations.base_client import OAuthError
from authlib.integrations.requests_client import OAuth2Session
from authlib.oidc.core import CodeIDToken
from joserfc import jwt
from joserfc.jwk import KeySet

from person import visit

issuer = os.environ["ISSUER"]
client_id = os.environ["CLIENT_ID"]
secret = os.environ.get("CLIENT_SECRET")

metadata = requests.get(issuer + "/.well-known/openid-configuration", timeout=10).json()
keys = KeySet.import_key_set(requests.get(metadata["jwks_uri"], timeout=10).json())
session = OAuth2Session(
    client_id,
    secret,
    scope=os.environ["SCOPE"],
    redirect_uri=os.environ["REDIRECT_URI"],
    code_challenge_method="S256",
    token_endpoint_auth_method=os.environ["AUTH_METHOD"],
    revocation_endpoint_auth_method=os.environ["AUTH_METHOD"],
)


def authorize(**parameters: str) -> dict:
    """Lets the person log in; the claims of the ID token, whose signature and content are checked."""
    verifier, nonce = generate_token(48), generate_token()
    url, state = session.create_authorization_url(
        metadata["authorization_endpoint"], code_verifier=verifier, nonce=nonce, **parameters
    )
    token = session.fetch_token(
        metadata["token_endpoint"], authorization_response=visit(url), state=state, code_verifier=verifier
    )
    decoded = jwt.decode(token["id_token"], keys, algorithms=[os.environ["ALG"]])
    options = {"iss": {"value": issuer}, "aud": {"value": client_id}}
    params = {"nonce": nonce, "client_id": client_id, "access_token": token["access_token"]}
    claims = CodeIDToken(decoded.claims, decoded.header, options, params)
    claims.validate()
    return claims


claims = authorize()
assert claims["email"] == os.environ["EMAIL"], claims


def person() -> dict:
    answer = session.get(metadata["userinfo_endpoint"], timeout=10)
    answer.raise_for_status()
    return answer.json()


assert person()["sub"] == claims["sub"]

before = session.token
session.refresh_token(metadata["token_endpoint"])
assert session.token["refresh_token"] != before["refresh_token"]
assert person()["email"] == os.environ["EMAIL"]

assert authorize(prompt="none")["sub"] == claims["sub"]

refresh_token = session.token["refresh_token"]
session.revoke_token(metadata["revocation_endpoint"], refresh_token).raise_for_status()
try:
    session.refresh_token(metadata["token_endpoint"], refresh_token)
except OAuthError as error:
    assert error.error == "invalid_grant", error
else:
    raise SystemExit("a revoked token was refreshed")

leave = {"id_token_hint": session.token["id_token"], "post_logout_redirect_uri": os.environ["AFTER_LOGOUT"]}
left = visit(add_params_to_uri(metadata["end_session_endpoint"], leave))
assert left == os.environ["AFTER_LOGOUT"], left
url, _ = session.create_authorization_url(
    metadata["authorization_endpoint"], code_verifier=generate_token(48), prompt="none"
)
assert "error=login_required" in visit(url)

print("done")
