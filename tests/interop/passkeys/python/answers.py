"""Makes answers of passkeys, alters them, and prints each as a line of JSON with what the library `webauthn` says of it.

All keys and alterations follow from SEED.
"""

import base64
import hashlib
import json
import math
import os
import random
from dataclasses import dataclass, field, replace

import cbor2
import webauthn
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa

RP_ID, ORIGIN = "id.example", "https://id.example"
PRESENT, VERIFIED, ELIGIBLE, BACKED_UP, CREDENTIAL, EXTENSIONS = 0x01, 0x04, 0x08, 0x10, 0x40, 0x80
rng = random.Random(int(os.environ.get("SEED", "1")))


def url64(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def plain64(data):
    return base64.b64encode(data).decode()


def es256():
    key = ec.derive_private_key(rng.getrandbits(255) + 1, ec.SECP256R1())
    point = key.public_key().public_numbers()
    scheme = ec.ECDSA(hashes.SHA256(), deterministic_signing=True)
    return {1: 2, 3: -7, -1: 1, -2: point.x.to_bytes(32), -3: point.y.to_bytes(32)}, lambda text: key.sign(text, scheme)


def eddsa():
    key = ed25519.Ed25519PrivateKey.from_private_bytes(rng.randbytes(32))
    return {1: 1, 3: -8, -1: 6, -2: key.public_key().public_bytes_raw()}, key.sign


def rs256(bits=2048):
    """The library's own generator takes no seed."""
    e, small = 65537, math.prod(range(3, 2000, 2))

    def prime():
        while True:
            number = rng.getrandbits(bits // 2) | 3 << (bits // 2 - 2) | 1
            if math.gcd(number, small) == 1 and number % e != 1 and pow(2, number - 1, number) == 1:
                return number

    p, q = prime(), prime()
    d = pow(e, -1, (p - 1) * (q - 1))
    public = rsa.RSAPublicNumbers(e, p * q)
    key = rsa.RSAPrivateNumbers(p, q, d, d % (p - 1), d % (q - 1), pow(q, -1, p), public).private_key()
    cose = {1: 3, 3: -257, -1: public.n.to_bytes(bits // 8), -2: e.to_bytes(3)}
    return cose, lambda text: key.sign(text, padding.PKCS1v15(), hashes.SHA256())


@dataclass
class Answer:
    """What goes into an answer, and what the server knows."""

    is_new: bool
    cose: dict
    sign: object
    id: bytes = field(default_factory=lambda: rng.randbytes(rng.randint(16, 64)))
    challenge: bytes = field(default_factory=lambda: rng.randbytes(48))
    rp_id: str = RP_ID
    flags: int = PRESENT | VERIFIED
    count: int = 8
    known_count: int = 7
    tail: bytes = b""
    encode: object = url64
    # Members that replace those of the client data, the attestation object and the answer. None drops one.
    client: dict = field(default_factory=dict)
    attestation: dict = field(default_factory=dict)
    outer: dict = field(default_factory=dict)
    # For the name of a part, a function that alters its bytes. Names with "sent" come after the signature.
    edits: dict = field(default_factory=dict)

    def text(self):
        def part(name, data):
            return self.edits.get(name, bytes)(data)

        def merged(usual, other):
            return {name: value for name, value in (usual | other).items() if value is not None}

        ceremony = "webauthn.create" if self.is_new else "webauthn.get"
        client = {"type": ceremony, "challenge": url64(self.challenge), "origin": ORIGIN, "crossOrigin": False}
        client = part("client data", json.dumps(merged(client, self.client), separators=(",", ":")).encode())
        flags = self.flags ^ (CREDENTIAL if self.is_new else 0)
        data = part("header", hashlib.sha256(self.rp_id.encode()).digest() + bytes([flags]) + self.count.to_bytes(4))
        if self.is_new:
            data += part("credential id", bytes(16) + len(self.id).to_bytes(2) + self.id)
            data += part("key", cbor2.dumps(self.cose)) + self.tail
            whole = cbor2.dumps(merged({"fmt": "none", "attStmt": {}, "authData": data}, self.attestation))
            response = {"attestationObject": part("attestation object", whole)}
        else:
            data += self.tail
            signature = self.sign(data + hashlib.sha256(client).digest())
            response = {"authenticatorData": part("sent header", data), "signature": part("signature", signature)}
        response["clientDataJSON"] = part("sent client data", client)
        response = {name: self.encode(value) for name, value in response.items()}
        usual = {"id": url64(self.id), "rawId": self.encode(self.id), "type": "public-key", "response": response}
        return json.dumps(merged(usual, self.outer))


def verdict(answer, text):
    """What the library reads from an answer that it accepts, or why it refuses."""
    expected = dict(credential=text, expected_challenge=answer.challenge, expected_rp_id=RP_ID, expected_origin=ORIGIN)
    try:
        if answer.is_new:
            new = webauthn.verify_registration_response(**expected, supported_pub_key_algs=[-8, -7, -257])
            return {"id": url64(new.credential_id), "key": url64(new.credential_public_key), "count": new.sign_count}
        used = webauthn.verify_authentication_response(
            **expected, credential_public_key=cbor2.dumps(answer.cose), credential_current_sign_count=answer.known_count
        )
        return {"count": used.new_sign_count, "verified": used.user_verified}
    except Exception as error:
        return repr(error)


def tell(name, answer):
    text = answer.text()
    known = {"key": url64(cbor2.dumps(answer.cose)), "count": answer.known_count, "challenge": url64(answer.challenge)}
    case = {"name": name, "is_new": answer.is_new, "algorithm": answer.cose.get(3, 0), "answer": text}
    print(json.dumps(case | known | {"theirs": verdict(answer, text)}))


def flip(at):
    bit = 1 << rng.randrange(8)
    return lambda data: data[:at] + bytes([data[at] ^ bit]) + data[at + 1 :]


def bytes_of(answer, part):
    seen = []
    replace(answer, edits={part: lambda data: seen.append(data) or data}).text()
    return seen[0]


def alterations(good):
    """Names, and what differs from the good answer."""
    other = "webauthn.get" if good.is_new else "webauthn.create"
    extension = cbor2.dumps({"credProtect": 2, "hmac-secret": True})
    yield "good", dict(count=0, known_count=0)
    yield "good", dict(count=2**32 - 1, known_count=0)
    yield "good", dict(client={"crossOrigin": None, "unknown": [1, {"é": None}]})
    yield "good", dict(flags=good.flags | EXTENSIONS, tail=extension)
    yield "good", dict(encode=lambda data: base64.urlsafe_b64encode(data).decode())
    yield "good", dict(edits={"client data": lambda data: b"\xef\xbb\xbf" + data})
    yield "good", dict(encode=plain64)
    for flags in range(CREDENTIAL):
        yield "flags", dict(flags=flags)
    for count in (0, 6, 7):
        yield "counter", dict(count=count)
    for origin in ("http://id.example", ORIGIN + ":8443", ORIGIN + "/", ORIGIN + ".test", "https://a.id.example", "", None):
        yield "origin", dict(client={"origin": origin})
    for challenge in (url64(rng.randbytes(48)), url64(good.challenge[:-1]), "", None):
        yield "challenge", dict(client={"challenge": challenge})
    for ceremony in (other, "payment.get", None):
        yield "ceremony", dict(client={"type": ceremony})
    for rp_id in ("example", "a.id.example", ORIGIN):
        yield "RP ID", dict(rp_id=rp_id)
    yield "in a frame", dict(client={"crossOrigin": True, "topOrigin": "https://other.example"})
    yield "origin twice", dict(edits={"client data": lambda data: b'{"origin":"https://other.example",' + data[1:]})
    for outer in ({"type": None}, {"id": None}, {"rawId": None}, {"id": plain64(good.id) + "="}):
        yield "sloppy wrapper", dict(outer=outer)
    yield "no response", dict(outer={"response": None})
    ends = "end of a registration" if good.is_new else "end of a login"
    yield ends, dict(tail=extension)
    yield ends, dict(flags=good.flags | EXTENSIONS)
    yield ends, dict(flags=good.flags | EXTENSIONS, tail=extension + b"\0")
    yield ends, dict(flags=good.flags | CREDENTIAL)

    if good.is_new:
        yield "good", dict(id=rng.randbytes(1023))
        yield "long id", dict(id=rng.randbytes(1024))
        yield "no id", dict(id=b"")
        yield "attestation", dict(attestation={"fmt": "packed", "attStmt": {"alg": -7, "sig": b"wrong"}})
        yield "attestation", dict(attestation={"fmt": None})
        yield "no data", dict(attestation={"authData": None})
        yield "indefinite length", dict(edits={"attestation object": lambda data: b"\xbf" + data[1:] + b"\xff"})
        yield "other algorithm", dict(cose=good.cose | {3: -36})
        for label in good.cose:
            yield "incomplete key", dict(cose={name: value for name, value in good.cose.items() if name != label})
        for algorithm in {-7, -8, -257} - {good.cose[3]}:
            yield "unusable key", dict(cose=good.cose | {3: algorithm})
        yield "key twice", dict(edits={"key": lambda data: bytes([data[0] + 1]) + data[1:] + data[1:3]})
        parts = ["client data", "header", "credential id", "key"]
    else:
        yield "other key", dict(sign=rng.choice((es256, eddsa))()[1])
        yield "longer signature", dict(edits={"signature": lambda data: data + b"\0"})
        parts = ["client data", "header", "sent client data", "sent header", "signature"]

    # One bit of every byte, and some cuts.
    for part in parts:
        data = bytes_of(good, part)
        for at in range(len(data)):
            name = ends if (part, at) == ("header", 32) else f"bit of the {part}"
            yield name, dict(edits={part: flip(at)})
    for part in ["sent client data"] + (["attestation object"] if good.is_new else ["sent header", "signature"]):
        for length in rng.sample(range(len(bytes_of(good, part))), 20):
            yield f"cut {part}", dict(edits={part: lambda data: data[:length]})


for make in (es256, rs256, eddsa):
    cose, sign = make()
    for is_new in (True, False):
        good = Answer(is_new, cose, sign)
        tell("good", good)
        for name, changes in alterations(good):
            tell(name, replace(good, **changes))
cose, sign = rs256(1024)
for is_new in (True, False):
    tell("short RSA key", Answer(is_new, cose, sign))
