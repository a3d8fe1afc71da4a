"""The known differences between Keycloak and a tenant that has imported its realm.

docs/connect/keycloak-profile.md lists those that an application can notice. Keep both lists equal.
"""

import re
from typing import Any

from recorder import observe

__all__ = ["compare", "observe"]

ACCESS = r"\w+\.(access_token\.claims|introspection)\."
SERVICE = r"service\.(access_token\.claims|introspection)\."
ABOUT_USER = r"\w+\.(id_token\.claims|userinfo)\."
ANY_TOKEN = r"\w+\.((access|id)_token\.claims|introspection|userinfo)\."
# A pattern also covers the items and the inner fields of what it names.
INNER = r"([.\[].*)?"

ONLY_KEYCLOAK = [
    r"discovery\.\w+_(encryption_(alg|enc)|signing_alg)_values_supported",
    r"discovery\.(backchannel_(authentication|token_delivery)|frontchannel_logout|require|mtls|tls)_\w+",
    r"discovery\.(check_session_iframe|(pushed_authorization_request|registration)_endpoint)",
    r"discovery\.(response_types|response_modes|acr_values|claims|subject_types)_supported\[.*\]",
    r"discovery\.grant_types_supported\[(implicit|password|.*:(jwt-bearer|token-exchange|uma-ticket|ciba))\]",
    r"discovery\.scopes_supported\[(acr|address|basic|microprofile-jwt|phone|roles|service_account|web-origins)\]",
    r"discovery\.\w+_auth_methods_supported\[(client_secret_jwt|tls_client_auth)\]",
    r"discovery\.code_challenge_methods_supported\[plain\]",
    r"key\.x5(c|t|t#S256)",
    r"\w+\.(session_state|not-before-policy)",
    r"\w+\.refresh_token\.(header\.kid|claims\.(aud|aud_x|azp|iss|jti|organization|prov|scope|sid|sub))",
    r"\w+\.id_token\.claims\.jti",
    r"logout_token\.claims\.typ",
    ACCESS + r"(allowed-origins|resource_access\.account|aud\[(account|quarkus)\])",
    SERVICE + r"(acr|clientAddress|clientHost|email_verified)",
    r"service\.refresh_expires_in",
    r"narrow_refresh\.scope\[(email|profile)\]",
    r"bad_token\.revoke\.error(_description)?",
    r"bad_scope\.auth\.(error|error_description|iss|state)",
]

ONLY_HELLOJOHN = [
    r"discovery\.\w+_supported",
    ANY_TOKEN + r"(amr|tid|org_(id|name|roles|permissions))",
    ACCESS + r"(nbf|client_id)",
    SERVICE + r"resource_access",
    # The only optional scope of the client that a service can get.
    rf"({SERVICE}|service\.)scope\[organization\]",
    ABOUT_USER + r"(nickname|updated_at|realm_access|resource_access)",
    r"offline(_refresh)?\.refresh_token\.claims\.exp",
    r".*\.error_description",
    r"\w+\.userinfo\.error",
    r"second_logout\.error",
    r"bad_(secret|client)\..*\.challenge",
]

# The pattern, Keycloak's value and hellojohn's.
OTHER_VALUES: list[tuple[str, Any, Any]] = [
    (r"discovery\.(claims|request|request_uri)_parameter_supported", True, False),
    (ANY_TOKEN + r"acr", "1", "loa:1"),
    (r"\w+\.access_token\.claims\.aud", "list", "str"),
    (r"service\.has_client_as_sub", False, True),
    (r"\w+\.refresh_token\.header\.alg", "HS512", "none"),
    (r"offline(_refresh)?\.refresh_token\.claims\.typ", "Offline", "Refresh"),
    (r"code_flow\.has_(one_sid|sid_as_session_state)", True, False),
    (r"id\.introspection\.active", True, False),
    (r"service\.userinfo\.status", 403, 401),
    (r"service\.userinfo\.challenge\.error", "insufficient_scope", "invalid_token"),
    (r"second_logout\.status", 204, 400),
    (r"bad_secret\..*\.error", "unauthorized_client", "invalid_client"),
    (r"bad_password\.token\.error", "invalid_grant", "unsupported_grant_type"),
    (r"bad_response_type\.auth\.error", "unauthorized_client", "unsupported_response_type"),
    (r"bad_client_id\.auth\.status", 400, 404),
    (r"bad_scope\.auth\.status", "redirect", 200),
]


def is_known(path: str, theirs: Any, ours: Any) -> bool:
    if theirs is None or ours is None:
        return any(re.fullmatch(pattern + INNER, path) for pattern in (ONLY_KEYCLOAK if ours is None else ONLY_HELLOJOHN))
    return any(re.fullmatch(pattern, path) and values == [theirs, ours] for pattern, *values in OTHER_VALUES)


def compare(keycloak: dict[str, Any], hellojohn: dict[str, Any]) -> list[str]:
    """Returns the differences between two results of `observe` that are not known."""
    fields = [(path, keycloak.get(path), hellojohn.get(path)) for path in sorted(keycloak | hellojohn)]
    return [
        f"{path} is {theirs!r} at Keycloak, and {ours!r} at hellojohn"
        for path, theirs, ours in fields
        if theirs != ours and not is_known(path, theirs, ours)
    ]
