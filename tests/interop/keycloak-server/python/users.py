"""A user at the login pages of Keycloak or hellojohn."""

import json
import re
from dataclasses import dataclass, field

from authenticators import Totp, WebAuthnKey, base64url
from browser import Browser, Form, Page

MAX_PAGES = 6


def read_script_value(page: Page, name: str) -> str:
    """Keycloak passes the options of WebAuthn to its script as an object literal."""
    found = re.search(rf"""\b{name}\s*:\s*["']([^"']*)["']""", page.text)
    assert found, f"no {name}: {page}"
    return found[1]


@dataclass
class User:
    name: str
    password: str
    totp: Totp | None = None
    key: WebAuthnKey | None = None
    # What the last login asked for.
    methods: list[str] = field(default_factory=list)

    def log_in(self, browser: Browser, page: Page) -> Page:
        """Fills in login pages, and returns the first other page."""
        self.methods = []
        for _ in range(MAX_PAGES):
            following = self.set_up_factor(browser, page) or self.use_factor(browser, page)
            if not following:
                return page
            page = following
        raise AssertionError(f"the login of {self.name} does not end: {page}")

    def set_up_factor(self, browser: Browser, page: Page) -> Page | None:
        if form := page.find_form("totpSecret"):
            self.totp = Totp(form.fields["totpSecret"].encode())
            return browser.submit(page, form, {"totp": self.totp.next_code(), "userLabel": "Phone"})
        if form := page.find_form("attestationObject"):
            is_passkey = read_script_value(page, "userVerificationRequirement") == "required"
            self.key = WebAuthnKey(read_script_value(page, "rpId"), read_script_value(page, "userid"), is_passkey)
            values = self.key.create(page.origin, read_script_value(page, "challenge"))
            values["publicKeyCredentialId"] = base64url(self.key.id)
            values["authenticatorLabel"], values["transports"] = ("Laptop", "internal") if is_passkey else ("Key ring", "usb")
            return browser.submit(page, form, values)
        return None

    def use_factor(self, browser: Browser, page: Page) -> Page | None:
        # A login that shows its form again has been refused.
        key = self.key if "key" not in self.methods else None
        form = page.find_form("authenticatorData") or page.find_form("passkey")
        if form and key and (key.is_passkey or "password" in self.methods):
            self.methods.append("key")
            return browser.submit(page, form, sign_form(key, page, form))
        form = page.find_form("password") or page.find_form("username")
        if form and "password" not in self.methods:
            if "password" in form.fields:
                self.methods.append("password")
            values = {"username": self.name, "email": self.name, "password": self.password}
            return browser.submit(page, form, {name: values[name] for name in values if name in form.fields})
        if self.totp and "totp" not in self.methods:
            for name in ("otp", "code"):
                if form := page.find_form(name):
                    self.methods.append("totp")
                    return browser.submit(page, form, {name: self.totp.next_code()})
        return None


def sign_form(key: WebAuthnKey, page: Page, form: Form) -> dict[str, str]:
    """Does what the script of either server's page does."""
    key_id = base64url(key.id)
    if "passkey" not in form.fields:
        signed = key.sign(page.origin, read_script_value(page, "rpId"), read_script_value(page, "challenge"))
        return signed | {"credentialId": key_id}
    options = json.loads(form.attributes["data-passkey"])
    assert key.is_passkey or key_id in [allowed["id"] for allowed in options["allowCredentials"]], options
    signed = key.sign(page.origin, options["rpId"], options["challenge"])
    response = {name: value or None for name, value in signed.items()}
    return {"passkey": json.dumps({"id": key_id, "rawId": key_id, "response": response})}
