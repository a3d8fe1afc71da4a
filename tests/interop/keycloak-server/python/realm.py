"""Fills the realm of the move through the admin API and the pages of a running Keycloak."""

from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode

from browser import Browser
from keycloak_admin import KeycloakAdmin
from users import User

# The client `probe` belongs to no application, so nothing listens here.
PROBE_CALLBACK = "https://probe.acme.example/callback"


@dataclass
class Realm:
    issuer: str
    secrets: dict[str, str]
    users: dict[str, User]


def make_mapper(kind: str, claim: str, config: dict[str, str]) -> dict[str, Any]:
    targets = {f"{target}.claim": "true" for target in ("id.token", "access.token", "userinfo.token", "introspection.token")}
    return {"name": claim, "protocol": "openid-connect", "protocolMapper": kind, "config": {"claim.name": claim} | targets | config}


def fill_realm(admin: KeycloakAdmin, origins: dict[str, str]) -> Realm:
    """`origins` has the URL of each application."""
    admin.create_realm(
        {
            "organizationsEnabled": True,
            "webAuthnPolicyPasswordlessPasskeysEnabled": True,
            # Keycloak's tokens must outlast the export and the import on a slow machine.
            "accessTokenLifespan": 1800,
        }
    )
    for step in admin.get("authentication/flows/browser/executions"):
        if step.get("providerId") == "webauthn-authenticator":
            admin.put("authentication/flows/browser/executions", step | {"requirement": "ALTERNATIVE"})
    profile = admin.get("users/profile")
    profile["attributes"].append({"name": "department", "permissions": {"view": ["admin", "user"], "edit": ["admin"]}})
    admin.put("users/profile", profile)

    clients = add_clients(admin, origins)
    add_roles_and_groups(admin, clients["quarkus"])
    users, ids = add_users(admin)
    add_organizations(admin, ids)
    secrets = {name: admin.get(f"clients/{client}/client-secret")["value"] for name, client in clients.items()}
    realm = Realm(f"{admin.url}/realms/{admin.realm}", secrets, users)

    query = urlencode({"client_id": "probe", "response_type": "code", "scope": "openid", "redirect_uri": PROBE_CALLBACK})
    for name in ("bob", "cem", "dee"):
        log_in_to_probe(users[name], f"{realm.issuer}/protocol/openid-connect/auth?{query}")
    return realm


def log_in_to_probe(user: User, authorization_url: str) -> str:
    """Returns the URL of the callback."""
    browser = Browser(stop_at=PROBE_CALLBACK)
    page = user.log_in(browser, browser.open(authorization_url))
    assert page.location, str(page)
    return page.location


def add_clients(admin: KeycloakAdmin, origins: dict[str, str]) -> dict[str, str]:
    groups = make_mapper("oidc-group-membership-mapper", "groups", {"full.path": "true"})
    department = make_mapper("oidc-usermodel-attribute-mapper", "department", {"user.attribute": "department", "jsonType.label": "String"})
    # Keycloak introspects a token only for a client in its audience.
    audience = {"included.client.audience": "probe", "access.token.claim": "true"}
    clients: dict[str, dict[str, Any]] = {
        "spring": {
            "redirectUris": [f"{origins['spring']}/login/oauth2/code/keycloak"],
            "attributes": {"post.logout.redirect.uris": f"{origins['spring']}/bye"},
            "protocolMappers": [groups, department],
        },
        # Quarkus returns to the page that was requested, and would take a claim `groups` for the roles.
        "quarkus": {"redirectUris": [f"{origins['quarkus']}/*"], "protocolMappers": [department]},
        "go": {"redirectUris": [f"{origins['go']}/callback"], "protocolMappers": [groups, department]},
        "probe": {
            "redirectUris": [PROBE_CALLBACK],
            "protocolMappers": [{"name": "self", "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper", "config": audience}],
            "serviceAccountsEnabled": True,
            "directAccessGrantsEnabled": True,
            "attributes": {"oauth2.device.authorization.grant.enabled": "true", "post.logout.redirect.uris": "+"},
        },
    }
    ids = {name: admin.post("clients", {"clientId": name} | client) for name, client in clients.items()}
    scope = next(scope["id"] for scope in admin.get("client-scopes") if scope["name"] == "organization")
    for name in origins:
        admin.send("DELETE", f"/{admin.realm}/clients/{ids[name]}/optional-client-scopes/{scope}")
        admin.put(f"clients/{ids[name]}/default-client-scopes/{scope}")
    return ids


def add_roles_and_groups(admin: KeycloakAdmin, quarkus: str) -> None:
    for role in ("reader", "editor"):
        admin.post("roles", {"name": role})
    admin.post("roles/editor/composites", [admin.get("roles/reader")])
    admin.post(f"clients/{quarkus}/roles", {"name": "operator"})
    staff = admin.post("groups", {"name": "staff"})
    it = admin.post(f"groups/{staff}/children", {"name": "it"})
    admin.post(f"groups/{staff}/role-mappings/realm", [admin.get("roles/reader")])
    admin.post(f"groups/{it}/role-mappings/realm", [admin.get("roles/editor")])
    admin.post(f"groups/{it}/role-mappings/clients/{quarkus}", [admin.get(f"clients/{quarkus}/roles/operator")])


def add_users(admin: KeycloakAdmin) -> tuple[dict[str, User], dict[str, str]]:
    accounts: dict[str, dict[str, Any]] = {
        "ann": {"email": "ann@acme.example", "groups": ["/staff/it"], "attributes": {"department": ["IT"]}},
        "bob": {"email": "bob@acme.example", "groups": ["/staff"], "requiredActions": ["CONFIGURE_TOTP"]},
        "cem": {"email": "cem@globex.example", "requiredActions": ["webauthn-register-passwordless"]},
        "dee": {"email": "dee@mail.example", "requiredActions": ["webauthn-register"]},
        "eve": {"email": "eve@mail.example", "enabled": False},
    }
    users = {name: User(name, f"{name}-Passw0rd-of-the-move") for name in accounts}
    ids = {}
    for name, account in accounts.items():
        password = {"type": "password", "value": users[name].password}
        common = {"username": name, "firstName": name.title(), "lastName": "Müller", "enabled": True, "emailVerified": True}
        ids[name] = admin.post("users", common | {"credentials": [password]} | account)
    return users, ids


def add_organizations(admin: KeycloakAdmin, user_ids: dict[str, str]) -> None:
    for alias, enabled, members in [("acme", True, ["ann", "bob"]), ("globex", True, ["cem"]), ("initech", False, ["eve"])]:
        domains = [{"name": f"{alias}.example", "verified": True}]
        organization = admin.post("organizations", {"name": f"{alias.title()} Ltd", "alias": alias, "enabled": enabled, "domains": domains})
        for name in members:
            admin.post(f"organizations/{organization}/members", user_ids[name])
