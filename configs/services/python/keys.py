import json
import logging
import time
from dataclasses import dataclass
from http.client import HTTPException
from threading import Lock
from typing import Any
from urllib.request import urlopen

import jwt

logger = logging.getLogger(__name__)


@dataclass
class Timing:
    """All values are seconds."""

    # The pause between fetches keeps forged tokens from flooding the issuer.
    cooldown: float = 5
    refresh_after: float = 600
    # While fetches fail, the keys count until this age.
    keep_for: float = 86_400


class KeysUnavailable(Exception):
    """The issuer's keys cannot be fetched."""


class KeyCache:
    """Holds the issuer's public keys."""

    def __init__(self, issuer: str, timing: Timing) -> None:
        base = issuer.removesuffix("/")
        self._url = get_json(f"{base}/.well-known/openid-configuration")["jwks_uri"]
        self._timing = timing
        # One value, so that other threads never see the keys with the time of another fetch.
        self._current: tuple[float, dict[str | None, jwt.PyJWK]] = (0, {})
        self._fetching = Lock()
        self._next_fetch = time.monotonic()
        self._last_failed = False

    def find(self, kid: str | None) -> jwt.PyJWK | None:
        """An unknown id causes a fetch, because the issuer may have rotated its keys."""
        if key := self._cached(kid, self._timing.refresh_after):
            return key
        # While one request waits for the issuer, the others use the old keys.
        old = self._cached(kid, self._timing.keep_for)
        if not self._fetching.acquire(blocking=old is None):
            return old
        try:
            if time.monotonic() >= self._next_fetch:
                self._fetch()
            key = self._cached(kid, self._timing.keep_for)
            if key is None and self._last_failed:
                raise KeysUnavailable
            return key
        finally:
            self._fetching.release()

    def _cached(self, kid: str | None, max_age: float) -> jwt.PyJWK | None:
        fetched, keys = self._current
        return keys.get(kid) if time.monotonic() - fetched < max_age else None

    def _fetch(self) -> None:
        try:
            keys = jwt.PyJWKSet(get_json(self._url)["keys"])
            self._current = (time.monotonic(), {key.key_id: key for key in keys})
            self._last_failed = False
        except (OSError, HTTPException, ValueError, KeyError, TypeError, jwt.PyJWTError) as error:
            logger.warning("cannot fetch the keys: %s", error)
            self._last_failed = True
        self._next_fetch = time.monotonic() + self._timing.cooldown


def get_json(url: str) -> Any:
    with urlopen(url, timeout=5) as response:
        return json.load(response)
