"""python-keycloak with its default options, against the realm of ../realm.json.

KEYCLOAK_URL is the --keycloak-url of its import. APP_PORT is the port in its redirect URIs.
"""

import html
import os
import re
from urllib.parse import parse_qs, urljoin, urlsplit

import httpx
from cryptography.hazmat.primitives.serialization import load_pem_public_key
from keycloak import KeycloakOpenID, KeycloakPostError

CALLBACK = f"http://localhost:{os.environ.get('APP_PORT', '8765')}/python"
LOGIN = {"email": "ann@shop.example", "password": "quartz lantern 27 meadow"}


def visit(browser: httpx.Client, url: str) -> dict[str, list[str]]:
    """Follows the pages as the user, and returns the parameters at the redirect URI."""
    form = None
    for _ in range(10):
        page = browser.post(url, data=form) if form else browser.get(url)
        target, form = page.headers.get("location"), None
        if target is None:
            found = re.search(r'content="0;url=([^"]*)"', page.text)
            if found is None:
                found = re.search(r'<form[^>]* action="([^"]*)"', page.text)
                hidden = re.findall(r'type="hidden" name="([^"]*)" value="([^"]*)"', page.text)
                form = {name: html.unescape(value) for name, value in hidden} | LOGIN
            assert found, f"{url}: {page.status_code} {page.text}"
            target = html.unescape(found[1])
        url = urljoin(url, target)
        if url.startswith(CALLBACK):
            return parse_qs(urlsplit(url).query)
    raise AssertionError(f"the login does not end: {url}")


def assert_ended(keycloak: KeycloakOpenID, refresh_token: str) -> None:
    try:
        keycloak.refresh_token(refresh_token)
    except KeycloakPostError as error:
        assert error.response_code == 400, error
    else:
        raise AssertionError("the refresh token works after the logout")


def use_password_grant() -> None:
    keycloak = KeycloakOpenID(
        server_url=os.environ["KEYCLOAK_URL"],
        realm_name="shop",
        client_id="script",
        client_secret_key="Xw4nB8cR2tYk6Lm9Pq3Vd7Hs1Jf5Gz0E",
    )
    tokens = keycloak.token("ann", LOGIN["password"])
    claims = keycloak.decode_token(tokens["access_token"])
    assert claims["typ"] == "Bearer" and "editor" in claims["realm_access"]["roles"], claims
    assert "id_token" in tokens, tokens.keys()

    tokens = keycloak.refresh_token(tokens["refresh_token"])
    keycloak.logout(tokens["refresh_token"])
    assert_ended(keycloak, tokens["refresh_token"])


def main() -> None:
    keycloak = KeycloakOpenID(
        server_url=os.environ["KEYCLOAK_URL"],
        realm_name="shop",
        client_id="backend",
        client_secret_key="Zq7vK2mX9pLw4Rt8Yb3Nc6Hd1Fg5Js0A",
    )
    browser = httpx.Client(headers={"accept": "text/html"}, timeout=30)
    response = visit(browser, keycloak.auth_url(CALLBACK))
    assert "code" in response, response
    tokens = keycloak.token(grant_type="authorization_code", code=response["code"][0], redirect_uri=CALLBACK)

    tokens = keycloak.refresh_token(tokens["refresh_token"])
    roles = keycloak.decode_token(tokens["access_token"])["realm_access"]["roles"]
    assert "editor" in roles and "owner" not in roles, roles
    assert keycloak.introspect(tokens["access_token"])["active"]
    load_pem_public_key(f"-----BEGIN PUBLIC KEY-----\n{keycloak.public_key()}\n-----END PUBLIC KEY-----".encode())

    keycloak.logout(tokens["refresh_token"])
    assert_ended(keycloak, tokens["refresh_token"])
    assert visit(browser, keycloak.auth_url(CALLBACK) + "&prompt=none").get("error") == ["login_required"]

    use_password_grant()
    print("python-keycloak: done")


main()
