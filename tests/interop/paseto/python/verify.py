"""Verifies a PASETO access token with pyseto, and prints its claims.

Set TOKEN, ISSUER and AUDIENCE. Set KEYS to the content of /.well-known/paserk.json.
"""

import json
import os
from typing import Any

import pyseto


def read_keys(key_set: str) -> list[pyseto.KeyInterface]:
    published = json.loads(key_set)["keys"]
    return [pyseto.Key.from_paserk(key["paserk"]) for key in published]


def verify(token: str, keys: list[pyseto.KeyInterface]) -> dict[str, Any]:
    """pyseto checks the signature, `exp`, `nbf` and `aud`."""
    paseto = pyseto.Paseto.new(leeway=60)
    audience = os.environ["AUDIENCE"]
    claims = paseto.decode(keys, token, deserializer=json, aud=audience).payload
    if not isinstance(claims, dict) or claims["iss"] != os.environ["ISSUER"]:
        raise pyseto.VerifyError("The token is from another issuer.")
    return claims


if __name__ == "__main__":
    print(json.dumps(verify(os.environ["TOKEN"], read_keys(os.environ["KEYS"]))))
