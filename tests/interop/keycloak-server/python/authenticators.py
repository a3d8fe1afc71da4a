"""The second factors that a user holds: a TOTP generator and a WebAuthn authenticator."""

import base64
import hashlib
import hmac
import json
import secrets
import subprocess
import tempfile
import time
from urllib.parse import urlsplit

USER_PRESENT, USER_VERIFIED, HAS_CREDENTIAL = 0x01, 0x04, 0x40


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def run_openssl(*arguments: str, data: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *arguments], input=data, capture_output=True, check=True, timeout=60).stdout


class Totp:
    def __init__(self, secret: bytes) -> None:
        self.secret = secret
        self.step = 0

    def next_code(self) -> str:
        # Both servers accept a code once, and at most one step early.
        self.step = max(self.step + 1, int(time.time()) // 30)
        time.sleep(max(0, (self.step - 1) * 30 + 1 - time.time()))
        digest = hmac.digest(self.secret, self.step.to_bytes(8, "big"), "sha1")
        offset = digest[-1] & 0x0F
        return f"{(int.from_bytes(digest[offset : offset + 4], 'big') & 0x7FFFFFFF) % 10**6:06}"


class WebAuthnKey:
    """One ES256 credential. A passkey verifies its user and stores the user handle; a security key does neither."""

    def __init__(self, rp_id: str, user_handle: str, is_passkey: bool) -> None:
        self.rp_id = rp_id
        self.user_handle = user_handle if is_passkey else ""
        self.is_passkey = is_passkey
        self.id = secrets.token_bytes(32)
        self.counter = 0
        self.private_key = run_openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout")

    def create(self, origin: str, challenge: str) -> dict[str, str]:
        point = run_openssl("pkey", "-pubout", "-outform", "DER", data=self.private_key)[-64:]
        # CBOR of {kty: EC2, alg: ES256, crv: P-256, x, y}.
        cose_key = bytes.fromhex("a5010203262001215820") + point[:32] + bytes.fromhex("225820") + point[32:]
        aaguid = bytes(16)
        data = self.make_data(HAS_CREDENTIAL) + aaguid + len(self.id).to_bytes(2, "big") + self.id + cose_key
        # CBOR of {fmt: "none", attStmt: {}, authData}.
        attestation = b"\xa3\x63fmt\x64none\x67attStmt\xa0\x68authData\x58" + bytes([len(data)]) + data
        client_data = self.make_client_data("webauthn.create", origin, challenge)
        return {"clientDataJSON": base64url(client_data), "attestationObject": base64url(attestation)}

    def sign(self, origin: str, rp_id: str, challenge: str) -> dict[str, str]:
        assert rp_id == self.rp_id, f"the page asks for a key of {rp_id}, not of {self.rp_id}"
        data, client_data = self.make_data(0), self.make_client_data("webauthn.get", origin, challenge)
        with tempfile.NamedTemporaryFile(buffering=0) as key:
            key.write(self.private_key)
            signature = run_openssl("dgst", "-sha256", "-sign", key.name, data=data + hashlib.sha256(client_data).digest())
        return {
            "clientDataJSON": base64url(client_data),
            "authenticatorData": base64url(data),
            "signature": base64url(signature),
            "userHandle": self.user_handle,
        }

    def make_data(self, flags: int) -> bytes:
        self.counter += 1
        flags |= USER_PRESENT | (USER_VERIFIED if self.is_passkey else 0)
        return hashlib.sha256(self.rp_id.encode()).digest() + bytes([flags]) + self.counter.to_bytes(4, "big")

    def make_client_data(self, ceremony: str, origin: str, challenge: str) -> bytes:
        assert f".{urlsplit(origin).hostname}".endswith(f".{self.rp_id}"), f"a browser refuses {self.rp_id} at {origin}"
        return json.dumps({"type": ceremony, "challenge": challenge, "origin": origin}).encode()
