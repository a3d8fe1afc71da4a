"""A browser without scripts: it keeps cookies, follows redirects and submits forms."""

import html
import json
import re
import urllib.request
from dataclasses import dataclass, field
from html.parser import HTMLParser
from http.cookiejar import CookieJar, DefaultCookiePolicy
from typing import Any
from urllib.parse import urlencode, urljoin, urlsplit

TIMEOUT_SECONDS = 120
MAX_REDIRECTS = 20


@dataclass
class Form:
    attributes: dict[str, str]
    fields: dict[str, str] = field(default_factory=dict)


class FormReader(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.forms: list[Form] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = {name: value or "" for name, value in attrs}
        if tag == "form":
            self.forms.append(Form(attributes))
        elif tag == "input" and self.forms and "name" in attributes:
            is_sent = attributes.get("type") not in ("checkbox", "radio", "submit") or "checked" in attributes
            if is_sent:
                self.forms[-1].fields[attributes["name"]] = attributes.get("value", "")


@dataclass
class Page:
    url: str
    status: int
    location: str | None
    text: str

    def __str__(self) -> str:
        return f"{self.url} responded with {self.status}: {self.text[-3000:]}"

    @property
    def origin(self) -> str:
        parts = urlsplit(self.url)
        return f"{parts.scheme}://{parts.netloc}"

    def find_form(self, name: str) -> Form | None:
        """The first form with a field of this name."""
        reader = FormReader()
        reader.feed(self.text)
        return next((form for form in reader.forms if name in form.fields), None)

    def json(self) -> Any:
        assert self.status == 200 and self.text.startswith(("{", "[")), str(self)
        return json.loads(self.text)


class Browser:
    def __init__(self, stop_at: str | None = None) -> None:
        """A redirect to a URL that begins with `stop_at` is not followed."""
        self.stop_at = stop_at
        # Browsers count loopback as secure, and Keycloak relies on that.
        self.cookies = CookieJar(DefaultCookiePolicy(secure_protocols=("http", "https")))
        self.opener = urllib.request.OpenerDirector()
        self.opener.add_handler(urllib.request.HTTPHandler())
        self.opener.add_handler(urllib.request.HTTPSHandler())
        self.opener.add_handler(urllib.request.HTTPCookieProcessor(self.cookies))

    def send(self, method: str, url: str, body: bytes | None = None, headers: dict[str, str] | None = None) -> Page:
        request = urllib.request.Request(url, body, headers or {}, method=method)
        with self.opener.open(request, timeout=TIMEOUT_SECONDS) as response:
            text = response.read().decode()
            refresh = re.search(r'<meta http-equiv="refresh" content="0;url=([^"]*)"', text)
            location = html.unescape(refresh[1]) if refresh else response.headers["Location"]
            return Page(url, response.status, location and urljoin(url, location), text)

    def follow(self, page: Page) -> Page:
        for _ in range(MAX_REDIRECTS):
            if not page.location or (self.stop_at and page.location.startswith(self.stop_at)):
                return page
            page = self.send("GET", page.location, headers={"Accept": "text/html,*/*"})
        raise AssertionError(f"too many redirects: {page}")

    def open(self, url: str) -> Page:
        return self.follow(self.send("GET", url, headers={"Accept": "text/html,*/*"}))

    def submit(self, page: Page, form: Form, values: dict[str, str]) -> Page:
        url = urljoin(page.url, form.attributes.get("action", ""))
        body = urlencode(form.fields | values).encode()
        return self.follow(self.send("POST", url, body, {"Accept": "text/html,*/*", "Origin": page.origin}))
