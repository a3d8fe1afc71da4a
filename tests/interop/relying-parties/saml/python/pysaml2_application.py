"""An application with pysaml2."""

from saml2 import BINDING_HTTP_POST as POST
from saml2 import BINDING_HTTP_REDIRECT as REDIRECT
from saml2.client import Saml2Client
from saml2.config import SPConfig

import peer

sp = Saml2Client(SPConfig().load({
    **peer.SETTINGS,
    # Else it drops the attributes that are not in its own lists.
    "allow_unknown_attributes": True,
    "service": {"sp": {
        **peer.ALGORITHMS,
        "endpoints": {
            "assertion_consumer_service": [(f"{peer.SITE}/saml/acs", POST)],
            "single_logout_service": [(f"{peer.SITE}/saml/slo", REDIRECT)],
        },
        "authn_requests_signed": True,
        "logout_requests_signed": True,
        "logout_responses_signed": True,
    }},
}))
[IDP] = sp.metadata.identity_providers()


def login(params, session):
    """The test says which signatures the application insists on."""
    sp.want_assertions_signed = params["sign"] != "response"
    sp.want_response_signed = params["sign"] != "assertion"
    session["asked"], message = sp.prepare_for_authenticate(relay_state=params["ReturnTo"])
    return peer.send(message)


def acs(params, session):
    answer = sp.parse_authn_request_response(params["SAMLResponse"], POST, {session.pop("asked"): "/"})
    session["name_id"], session["attributes"] = answer.name_id, answer.ava
    session["index"] = answer.session_info()["session_index"]
    return peer.redirect(params["RelayState"])


def logout(params, session):
    session["return_to"] = params["ReturnTo"]
    _, message = sp.do_logout(session["name_id"], [IDP], "", None, expected_binding=REDIRECT)[IDP]
    return peer.send(message)


def slo(params, session):
    peer.check_signature(sp, IDP, params)
    name_id = session.pop("name_id")
    if "SAMLResponse" in params:
        answer = sp.parse_logout_request_response(params["SAMLResponse"], REDIRECT)
        assert answer.status_ok()
        sp.handle_logout_response(answer)
        return peer.redirect(session["return_to"])
    request = sp.parse_logout_request(params["SAMLRequest"], REDIRECT).message
    assert request.name_id == name_id and [one.text for one in request.session_index] == [session["index"]]
    return peer.send(sp.handle_logout_request(params["SAMLRequest"], name_id, REDIRECT))


def me(_, session):
    known = session["attributes"] if "name_id" in session else {}
    return peer.show({name: ";".join(known.get(name, [])) for name in ["email", "firstName", "lastName", "roles"]})


peer.serve({
    "/saml/metadata": lambda *_: peer.metadata(sp),
    "/saml/login": login,
    "/saml/acs": acs,
    "/saml/logout": logout,
    "/saml/slo": slo,
    "/me": me,
})
