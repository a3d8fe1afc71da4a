"""Sends a server the requests of an application, and records each field of the responses."""

import json
import re
import urllib.request
from base64 import b64encode, urlsafe_b64decode
from collections.abc import Callable
from typing import Any
from urllib.parse import parse_qsl, urlencode, urljoin, urlsplit

TIMEOUT_SECONDS = 120
DEVICE_GRANT = "urn:ietf:params:oauth:grant-type:device_code"
# These have another value in each response or on each host, so only their type is recorded.
CHANGING = re.compile(
    r"exp|iat|nbf|auth_time|updated_at|jti|sid|session_state|at_hash|kid|n|x5[ct].*|(.*_)?code|(access|id|refresh)_token"
    r"|(refresh_)?expires_in|error_description|.*_endpoint|.*_uri|verification_uri_complete|check_session_iframe"
)


def decode_jwt(token: str) -> dict[str, Any]:
    header, claims = (json.loads(urlsafe_b64decode(part + "==")) for part in token.split(".")[:2])
    return {"header": header, "claims": claims}


def read_callback(url: str) -> dict[str, str]:
    parts = urlsplit(url)
    return dict(parse_qsl(parts.query or parts.fragment))


class Recorder:
    """`fields` has an entry such as `code.access_token.claims.azp` for each field."""

    def __init__(self, issuer: str, client_id: str, secret: str, redirect_uri: str, log_in: Callable[[str], str]) -> None:
        self.issuer, self.client_id, self.redirect_uri, self.log_in = issuer, client_id, redirect_uri, log_in
        self.basic = self.authorize_as(secret)
        self.fields: dict[str, Any] = {}
        self.opener = urllib.request.OpenerDirector()
        self.opener.add_handler(urllib.request.HTTPHandler())
        self.opener.add_handler(urllib.request.HTTPSHandler())

    def authorize_as(self, secret: str) -> str:
        return "Basic " + b64encode(f"{self.client_id}:{secret}".encode()).decode()

    def record(self, path: str, value: Any) -> None:
        name = path.rpartition(".")[2]
        if isinstance(value, dict) and value:
            for key, inner in value.items():
                self.record(f"{path}.{key}", inner)
        elif CHANGING.fullmatch(name):
            self.fields[path] = type(value).__name__
            if name.endswith("_token"):
                self.record(path, decode_jwt(value))
        elif name in ("scope", "aud") or isinstance(value, list):
            # A field for each item, so that one known item hides no other.
            items = value if isinstance(value, list) else value.split()
            self.fields[path] = type(value).__name__
            self.fields.update({f"{path}[{'ISSUER' if item == self.issuer else item}]": True for item in items})
        else:
            self.fields[path] = "ISSUER" if value == self.issuer else value

    def send(self, step: str | None, endpoint: str, form: dict[str, str] | None = None, authorization: str | None = None) -> Any:
        """Returns the body, or the parameters of a redirect to the client. `authorization` is the client's by default."""
        url = endpoint if "://" in endpoint.partition("?")[0] else f"{self.issuer}/protocol/openid-connect/{endpoint}"
        authorization = self.basic if authorization is None and form is not None else authorization
        headers = {"Authorization": authorization} if authorization else {}
        request = urllib.request.Request(url, None if form is None else urlencode(form).encode(), headers)
        with self.opener.open(request, timeout=TIMEOUT_SECONDS) as response:
            text, location = response.read(), response.headers["Location"]
        if location and not location.startswith(self.redirect_uri):
            return self.send(step, urljoin(url, location))
        is_json = bool(text) and response.headers.get_content_type() == "application/json"
        body = read_callback(location) if location else json.loads(text) if is_json else {}
        if step:
            self.record(f"{step}.status", "redirect" if location else response.status)
            self.fields.update(self.read_challenge(step, response.headers["WWW-Authenticate"]))
            for name, value in body.items():
                self.record(f"{step}.{name}", value)
        return body

    @staticmethod
    def read_challenge(step: str, header: str | None) -> dict[str, str]:
        if not header:
            return {}
        error = re.search(r'\berror="([^"]*)"', header)
        return {f"{step}.challenge": header.split()[0].rstrip(",")} | ({f"{step}.challenge.error": error[1]} if error else {})

    def make_query(self, **changes: str) -> str:
        query = {"client_id": self.client_id, "redirect_uri": self.redirect_uri, "response_type": "code", "state": "s1"}
        return urlencode(query | {"scope": "openid", "nonce": "n1"} | changes)

    def get_code_form(self, step: str | None, scope: str = "openid") -> dict[str, str]:
        callback = self.log_in(f"{self.issuer}/protocol/openid-connect/auth?{self.make_query(scope=scope)}")
        parameters = read_callback(callback)
        if step:
            self.record(step, parameters)
        return {"grant_type": "authorization_code", "code": parameters["code"], "redirect_uri": self.redirect_uri}

    def refresh(self, step: str | None, tokens: Any, **more: str) -> Any:
        return self.send(step, "token", {"grant_type": "refresh_token", "refresh_token": tokens["refresh_token"]} | more)

    def use_token(self, step: str, token: str) -> None:
        self.send(f"{step}.userinfo", "userinfo", authorization=f"Bearer {token}")
        self.send(f"{step}.introspection", "token/introspect", {"token": token})

    def try_metadata(self) -> None:
        self.record("discovery", self.send(None, f"{self.issuer}/.well-known/openid-configuration"))
        keys = self.send(None, "certs")["keys"]
        self.record("key", next(key for key in keys if key["use"] == "sig" and key["alg"] == "RS256"))

    def try_login(self) -> None:
        form = self.get_code_form("callback")
        tokens = self.send("code_flow", "token", form)
        access, of_id = (decode_jwt(tokens[name])["claims"] for name in ("access_token", "id_token"))
        self.record("code_flow.has_one_sid", access["sid"] == of_id["sid"])
        self.record("code_flow.has_sid_as_session_state", tokens.get("session_state") == of_id["sid"])
        self.use_token("access", tokens["access_token"])
        self.send("id.userinfo", "userinfo", authorization=f"Bearer {tokens['id_token']}")
        self.record("id.introspection.active", self.send(None, "token/introspect", {"token": tokens["id_token"]})["active"])
        hinted = {"token": tokens["refresh_token"], "token_type_hint": "refresh_token"}
        self.record("refresh.introspection.active", self.send(None, "token/introspect", hinted)["active"])
        tokens = self.refresh("refresh", tokens)
        tokens = self.refresh(None, tokens, scope="openid")
        self.record("narrow_refresh.scope", tokens["scope"])
        self.send("revocation", "revoke", {"token": tokens["refresh_token"]})
        self.refresh("revoked.refresh", tokens)
        self.use_token("revoked", tokens["access_token"])
        self.send("used", "token", form)

    def try_logouts(self, read_logout_token: Callable[[], str] | None) -> None:
        tokens = self.send(None, "token", self.get_code_form(None))
        query = {"id_token_hint": tokens["id_token"], "post_logout_redirect_uri": self.redirect_uri, "state": "s2"}
        self.send("logout", f"logout?{urlencode(query)}")
        self.refresh("logout.refresh", tokens)
        if read_logout_token:
            self.record("logout_token", decode_jwt(read_logout_token()))
        tokens = self.send(None, "token", self.get_code_form(None))
        for step in ("backend_logout", "second_logout"):
            self.send(step, "logout", {"refresh_token": tokens["refresh_token"]})
        self.use_token("backend_logout", tokens["access_token"])

    def try_scopes(self) -> None:
        tokens = self.send("offline", "token", self.get_code_form(None, "openid offline_access"))
        self.refresh("offline_refresh", tokens)
        tokens = self.send("organization", "token", self.get_code_form(None, "openid organization"))
        self.use_token("organization", tokens["access_token"])
        tokens = self.send("no_openid", "token", self.get_code_form(None, "email"))
        self.use_token("no_openid", tokens["access_token"])

    def try_other_grants(self) -> None:
        tokens = self.send("service", "token", {"grant_type": "client_credentials"})
        self.use_token("service", tokens["access_token"])
        subjects = {self.fields.pop(f"service.{place}.sub", None) for place in ("access_token.claims", "introspection")}
        self.record("service.has_client_as_sub", subjects == {self.client_id})
        device = self.send("device", "auth/device", {"scope": "openid"})
        self.send("device.pending", "token", {"grant_type": DEVICE_GRANT, "device_code": device["device_code"]})

    def try_errors(self) -> None:
        for step, form in {
            "no_grant": {},
            "grant": {"grant_type": "unknown"},
            "scope": {"grant_type": "client_credentials", "scope": "unknown"},
            "authorization": {"grant_type": "authorization_code", "code": "unknown", "redirect_uri": self.redirect_uri},
            "refresh": {"grant_type": "refresh_token", "refresh_token": "unknown"},
            "no_refresh": {"grant_type": "refresh_token"},
            "device": {"grant_type": DEVICE_GRANT, "device_code": "unknown"},
            "password": {"grant_type": "password", "username": "nobody", "password": "unknown"},
        }.items():
            self.send(f"bad_{step}.token", "token", form)
        form = {"grant_type": "client_credentials", "token": "unknown"}
        for endpoint in ("token", "token/introspect", "revoke", "auth/device"):
            self.send(f"bad_secret.{endpoint}", endpoint, form, self.authorize_as("wrong"))
        self.send("bad_client.token", "token", form | {"client_id": "unknown"}, "")
        self.use_token("bad_token", "unknown")
        self.send("bad_token.revoke", "revoke", {"token": "unknown"})
        self.send("bad_token.logout", "logout", {"refresh_token": "unknown"})
        self.send("no_token.userinfo", "userinfo")
        self.send("no_token.introspection", "token/introspect", {})
        self.send("bad_hint.logout", "logout?id_token_hint=unknown")
        for name, value in {
            "prompt": "none",
            "response_type": "token",
            "scope": "openid unknown",
            "client_id": "unknown",
            "redirect_uri": "https://unknown.example/",
        }.items():
            self.send(f"bad_{name}.auth", f"auth?{self.make_query(**{name: value})}")


def observe(
    issuer: str,
    client_id: str,
    secret: str,
    redirect_uri: str,
    log_in: Callable[[str], str],
    read_logout_token: Callable[[], str] | None = None,
) -> dict[str, Any]:
    """`log_in` opens an authorization URL in a new browser, and returns the URL of the callback.

    `read_logout_token` waits for the client's next back-channel logout.
    """
    recorder = Recorder(issuer, client_id, secret, redirect_uri, log_in)
    recorder.try_metadata()
    recorder.try_logouts(read_logout_token)
    recorder.try_login()
    recorder.try_scopes()
    recorder.try_other_grants()
    recorder.try_errors()
    return recorder.fields
