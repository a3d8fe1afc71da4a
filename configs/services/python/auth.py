import json
import logging
from typing import Any
from urllib.request import urlopen

import jwt

logger = logging.getLogger(__name__)


class Refusal(Exception):
    """A refused request, with the challenge of RFC 6750."""

    def __init__(self, status: int, challenge: str | None = None) -> None:
        self.status = status
        self.headers = {"WWW-Authenticate": challenge} if challenge else {}


class Verifier:
    """Checks the access tokens of one tenant for one audience."""

    def __init__(self, issuer: str, audience: str, tenant: str, cooldown_seconds: float = 5) -> None:
        self.issuer, self.audience, self.tenant = issuer, audience, tenant
        with urlopen(f"{issuer}/.well-known/openid-configuration", timeout=5) as discovery:
            url = json.load(discovery)["jwks_uri"]
        # Keeps the keys for ten minutes. An unknown key id causes a fetch, at most once in each cooldown.
        self.keys = jwt.PyJWKClient(url, lifespan=600, timeout=5, cooldown_duration=cooldown_seconds)

    def require_role(self, role: str, authorization: str) -> dict[str, Any]:
        """Returns the token's claims, or raises a Refusal."""
        scheme, _, token = authorization.partition(" ")
        if scheme.lower() != "bearer":
            raise Refusal(401, "Bearer")
        try:
            claims = self._verify(token)
        except (jwt.PyJWKClientConnectionError, OSError, json.JSONDecodeError) as error:
            logger.warning("cannot fetch the keys: %s", error)
            # The token may be valid, so the caller should keep it.
            raise Refusal(503) from error
        except jwt.PyJWTError as error:
            raise Refusal(401, 'Bearer error="invalid_token"') from error
        if not isinstance(claims.get("roles"), list) or role not in claims["roles"]:
            raise Refusal(403, 'Bearer error="insufficient_scope"')
        return claims

    def _verify(self, token: str) -> dict[str, Any]:
        if jwt.get_unverified_header(token).get("typ") != "at+jwt":
            raise jwt.InvalidTokenError("not an access token")
        claims = jwt.decode(
            token,
            self.keys.get_signing_key_from_jwt(token),
            algorithms=["EdDSA"],
            issuer=self.issuer,
            audience=self.audience,
            leeway=30,
            options={"require": ["exp", "sub"]},
        )
        # Tenants can share an issuer and its keys.
        if claims.get("tid") != self.tenant:
            raise jwt.InvalidTokenError("of another tenant")
        return claims
