from typing import Any

import jwt

from keys import KeyCache, KeysUnavailable, Timing

ALGORITHMS = ["EdDSA", "ES256", "RS256"]


class Refusal(Exception):
    """A refused request, with the challenge of RFC 6750."""

    def __init__(self, status: int, challenge: str | None = None) -> None:
        self.status = status
        self.headers = {"WWW-Authenticate": challenge} if challenge else {}


class Verifier:
    """Checks the access tokens of one tenant for one audience."""

    def __init__(self, issuer: str, audience: str, tenant: str, timing: Timing | None = None) -> None:
        self.issuer, self.audience, self.tenant = issuer, audience, tenant
        self.keys = KeyCache(issuer, timing or Timing())

    def require_role(self, role: str, authorization: str) -> dict[str, Any]:
        """Returns the token's claims, or raises a Refusal."""
        scheme, _, token = authorization.partition(" ")
        if scheme.lower() != "bearer":
            raise Refusal(401, "Bearer")
        try:
            claims = self._verify(token)
        except KeysUnavailable as error:
            # The token may be valid, so the caller should keep it.
            raise Refusal(503) from error
        except jwt.PyJWTError as error:
            raise Refusal(401, 'Bearer error="invalid_token"') from error
        if not isinstance(claims.get("roles"), list) or role not in claims["roles"]:
            raise Refusal(403, 'Bearer error="insufficient_scope"')
        return claims

    def _verify(self, token: str) -> dict[str, Any]:
        header = jwt.get_unverified_header(token)
        if header.get("typ") != "at+jwt":
            raise jwt.InvalidTokenError("not an access token")
        key = self.keys.find(header.get("kid"))
        if key is None:
            raise jwt.InvalidTokenError("the issuer has no such key")
        # PyJWT also checks that the token names the algorithm of this key.
        claims = jwt.decode(
            token,
            key,
            algorithms=ALGORITHMS,
            issuer=self.issuer,
            audience=self.audience,
            leeway=30,
            options={"require": ["exp", "sub"]},
        )
        # Tenants can share an issuer and its keys.
        if claims.get("tid") != self.tenant:
            raise jwt.InvalidTokenError("of another tenant")
        return claims
