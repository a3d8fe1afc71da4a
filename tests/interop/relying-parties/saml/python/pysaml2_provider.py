"""A company's identity provider with pysaml2. It believes every address that is typed, and insists on signed requests."""

from functools import partial

import saml2.entity
from saml2 import BINDING_HTTP_POST as POST
from saml2 import BINDING_HTTP_REDIRECT as REDIRECT
from saml2.config import IdPConfig
from saml2.saml import AUTHN_PASSWORD_PROTECTED, NAME_FORMAT_URI, NAMEID_FORMAT_PERSISTENT
from saml2.server import Server
from saml2.sigver import pre_encryption_part

import peer


class Provider(Server):
    def setup_assertion(self, *arguments, **named):
        """A logout must name the session, which cannot be read from an encrypted response."""
        assertion = super().setup_assertion(*arguments, **named)
        self.last_index = assertion.authn_statement[0].session_index
        return assertion


idp = Provider(config=IdPConfig().load({
    **peer.SETTINGS,
    "service": {"idp": {
        **peer.ALGORITHMS,
        "endpoints": {
            "single_sign_on_service": [(f"{peer.SITE}/saml/sso", REDIRECT)],
            "single_logout_service": [(f"{peer.SITE}/saml/slo", REDIRECT)],
        },
        "want_authn_requests_signed": True,
        "policy": {"default": {"name_form": NAME_FORMAT_URI, "nameid_format": NAMEID_FORMAT_PERSISTENT}},
    }},
}))

# The name in XML Encryption, and xmlsec1's name of the key.
CIPHERS = {
    "aes128-cbc": ("http://www.w3.org/2001/04/xmlenc#aes128-cbc", "aes-128"),
    "aes256-gcm": ("http://www.w3.org/2009/xmlenc11#aes256-gcm", "aes-256"),
    "tripledes-cbc": ("http://www.w3.org/2001/04/xmlenc#tripledes-cbc", "des-192"),
}
encrypt_assertion = idp.sec.encrypt_assertion
settings = {}


def configure(params, _):
    """The test says what is signed, the cipher if any, and everybody's groups."""
    settings.clear()
    settings.update(params)
    if "cipher" in params:
        # pysaml2 has no setting for this: it always takes Triple DES.
        algorithm, key_type = CIPHERS[params["cipher"]]
        saml2.entity.pre_encryption_part = partial(pre_encryption_part, msg_enc=algorithm)
        idp.sec.encrypt_assertion = partial(encrypt_assertion, key_type=key_type)
    return peer.show(settings)


def signature_of(params):
    return {"relay_state": params.get("RelayState"), "sigalg": params["SigAlg"], "signature": params["Signature"]}


def sso(params, session):
    session["request"] = idp.parse_authn_request(params["SAMLRequest"], REDIRECT, **signature_of(params)).message
    session["relay_state"] = params.get("RelayState", "")
    form = '<form method="post" action="/login"><input name="email"><button>Log in</button></form>'
    return 200, [("Content-Type", "text/html")], form


def login(params, session):
    email, request = params["email"], session.pop("request")
    arguments = idp.response_args(request, [POST])
    person = {"mail": [email], "givenName": ["Zoë"], "sn": ["O'Neill & <Sons>"], "isMemberOf": settings["groups"].split()}
    name_id = idp.ident.persistent_nameid(email, arguments["sp_entity_id"], idp.config.entityid)
    response = idp.create_authn_response(
        person,
        name_id=name_id,
        authn={"class_ref": AUTHN_PASSWORD_PROTECTED},
        sign_assertion=settings["sign"] != "response",
        sign_response=settings["sign"] != "assertion",
        encrypt_assertion="cipher" in settings,
        **arguments,
    )
    assert ("EncryptedData" in str(response)) == ("cipher" in settings)
    session["login"] = {"email": email, "name_id": name_id, "at": arguments["sp_entity_id"], "index": idp.last_index}
    form = idp.apply_binding(POST, str(response), arguments["destination"], session["relay_state"], response=True)
    session["form"] = peer.send(form)
    return session["form"]


def logout(_, session):
    login = session["login"]
    to = idp.metadata.single_logout_service(login["at"], REDIRECT, "spsso")[0]["location"]
    session["asked"], request = idp.create_logout_request(
        to, login["at"], name_id=login["name_id"], session_indexes=[login["index"]], sign=False
    )
    return peer.send(idp.apply_binding(REDIRECT, str(request), to, "/me", sign=True))


def slo(params, session):
    login = session.pop("login")
    peer.check_signature(idp, login["at"], params)
    if "SAMLResponse" in params:
        answer = idp.parse_logout_request_response(params["SAMLResponse"], REDIRECT)
        assert answer.status_ok() and answer.in_response_to == session.pop("asked") and answer.issuer() == login["at"]
        return peer.redirect(params["RelayState"])
    request = idp.parse_logout_request(params["SAMLRequest"], REDIRECT, **signature_of(params)).message
    assert request.name_id == login["name_id"] and [one.text for one in request.session_index] == [login["index"]]
    answer = idp.create_logout_response(request, [REDIRECT], sign=False)
    return peer.send(idp.apply_binding(REDIRECT, str(answer), answer.destination, response=True, sign=True))


peer.serve({
    "/settings": configure,
    "/saml/metadata": lambda *_: peer.metadata(idp),
    "/saml/sso": sso,
    "/login": login,
    "/saml/logout": logout,
    "/saml/slo": slo,
    # As the browser's back button would.
    "/again": lambda _, session: session["form"],
    "/me": lambda _, session: peer.show({"email": session.get("login", {}).get("email", "")}),
})
