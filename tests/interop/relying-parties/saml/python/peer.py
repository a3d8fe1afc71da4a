"""What the two pysaml2 programs share: their settings, and a web server with a session cookie.

The test passes SITE, the program's address, and FILES, a directory with key.pem, cert.pem and hellojohn's metadata.
"""

import json
import os
import secrets
from http.server import BaseHTTPRequestHandler, HTTPServer
from http.cookies import SimpleCookie
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

from saml2 import xmldsig
from saml2.metadata import entity_descriptor
from saml2.sigver import verify_redirect_signature

SITE = os.environ["SITE"]
FILES = Path(os.environ["FILES"])

SETTINGS = {
    "entityid": f"{SITE}/saml/metadata",
    "key_file": str(FILES / "key.pem"),
    "cert_file": str(FILES / "cert.pem"),
    "metadata": {"local": [str(path) for path in FILES.glob("*.xml")]},
}
# Without these pysaml2 signs with SHA-1.
ALGORITHMS = {"signing_algorithm": xmldsig.SIG_RSA_SHA256, "digest_algorithm": xmldsig.DIGEST_SHA256}


def metadata(entity):
    return 200, [("Content-Type", "application/samlmetadata+xml")], str(entity_descriptor(entity.config))


def redirect(to):
    return 303, [("Location", to)], ""


def show(value):
    return 200, [("Content-Type", "application/json")], json.dumps(value)


def send(message):
    """What `apply_binding` has made."""
    return message.get("status", 200), message["headers"], message["data"] or ""


def check_signature(entity, issuer, params):
    """pysaml2 leaves the signature of a redirect to the program."""
    certificates = entity.metadata.certs(issuer, "any", "signing")
    assert any(verify_redirect_signature(params, entity.sec.sec_backend, cert) for _, cert in certificates)


def serve(routes):
    """A route gets the parameters and the browser's session, and returns status, headers and text."""
    sessions, port = {}, urlsplit(SITE).port
    # All ports of a host share their cookies.
    cookie = f"session{port}"

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.answer(urlsplit(self.path).query)

        def do_POST(self):
            self.answer(self.rfile.read(int(self.headers["Content-Length"])).decode())

        def answer(self, params):
            sent = SimpleCookie(self.headers.get("Cookie", "")).get(cookie)
            key = sent.value if sent else secrets.token_hex()
            route = routes[urlsplit(self.path).path]
            status, headers, text = route(dict(parse_qsl(params)), sessions.setdefault(key, {}))
            self.send_response(status)
            for header in [*headers, ("Set-Cookie", f"{cookie}={key}; Path=/")]:
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(text.encode())

        def log_request(self, *_):
            pass

    HTTPServer(("127.0.0.1", port), Handler).serve_forever()
