"""Keycloak's admin API."""

import json
import time
from typing import Any
from urllib.parse import urlencode

from browser import Browser, Page


class KeycloakAdmin:
    def __init__(self, url: str, password: str, realm: str) -> None:
        self.url, self.password, self.realm = url, password, realm
        self.token, self.renew_at = "", 0.0

    def send(self, method: str, path: str, body: Any = None) -> Page:
        """`path` is below /admin/realms."""
        if time.monotonic() >= self.renew_at:
            form = {"grant_type": "password", "client_id": "admin-cli", "username": "admin", "password": self.password}
            tokens = Browser().send("POST", f"{self.url}/realms/master/protocol/openid-connect/token", urlencode(form).encode()).json()
            self.token, self.renew_at = tokens["access_token"], time.monotonic() + tokens["expires_in"] / 2
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        data = None if body is None else json.dumps(body).encode()
        page = Browser().send(method, f"{self.url}/admin/realms{path}", data, headers)
        assert page.status < 300, str(page)
        return page

    def create_realm(self, settings: dict[str, Any]) -> None:
        self.send("POST", "", {"realm": self.realm, "enabled": True} | settings)
        # The token lacks the roles of the new realm.
        self.renew_at = 0

    def get(self, path: str) -> Any:
        return self.send("GET", f"/{self.realm}/{path}").json()

    def put(self, path: str, body: Any = None) -> None:
        self.send("PUT", f"/{self.realm}/{path}", body)

    def post(self, path: str, body: Any) -> str:
        """Returns the id of what it has created, if that has one."""
        return (self.send("POST", f"/{self.realm}/{path}", body).location or "").rpartition("/")[2]
