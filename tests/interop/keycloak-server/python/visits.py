"""What users see in the three applications."""

from dataclasses import dataclass
from typing import Any

from browser import Browser, Page
from users import User

# The claims that say who the user is and what they may do.
CLAIMS = (
    *("iss", "sub", "azp", "preferred_username", "email", "email_verified", "name", "given_name", "family_name"),
    *("department", "groups", "organization"),
)
ACCESS_TOKEN_CLAIMS = (*CLAIMS, "realm_access", "resource_access")


@dataclass
class Visit:
    browser: Browser
    access_tokens: dict[str, str]
    # What must be the same with both servers.
    facts: dict[str, Any]


def sort_lists(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: sort_lists(item) for name, item in value.items()}
    return sorted(value) if isinstance(value, list) else value


def call_api(origin: str, access_token: str) -> Page:
    return Browser().send("GET", f"{origin}/api", headers={"Authorization": f"Bearer {access_token}"})


def list_facts(source: str, document: dict[str, Any], claims: tuple[str, ...]) -> dict[str, Any]:
    # The roles of Keycloak's own account pages stay behind.
    document["claims"].setdefault("resource_access", {}).pop("account", None)
    # A listed difference: Keycloak leaves this claim out for a user without groups.
    if document["claims"].get("groups") == []:
        del document["claims"]["groups"]
    facts = {"principal": document["name"], "roles": document.get("roles")} | {name: document["claims"].get(name) for name in claims}
    return {f"{source} {name}": sort_lists(value) for name, value in facts.items()}


def visit_applications(user: User, origins: dict[str, str]) -> Visit:
    """The user logs in at the first application, and reaches the others by single sign-on."""
    visit = Visit(Browser(), {}, {})
    for name, origin in origins.items():
        document = user.log_in(visit.browser, visit.browser.open(f"{origin}/me")).json()
        visit.access_tokens[name] = document["access_token"]
        visit.facts[f"{name} methods"] = user.methods
        visit.facts |= list_facts(f"{name} login", document, CLAIMS)
        visit.facts |= list_facts(f"{name} API", call_api(origin, document["access_token"]).json(), ACCESS_TOKEN_CLAIMS)
    visit.facts["quarkus operations"] = visit.browser.open(f"{origins['quarkus']}/operations").status
    return visit


def is_login_page(page: Page) -> bool:
    return bool(page.find_form("password") or page.find_form("username"))


def is_refused(user: User, origin: str) -> bool:
    browser = Browser()
    page = browser.open(f"{origin}/me")
    assert is_login_page(page), str(page)
    page = user.log_in(browser, page)
    assert page.status < 500, str(page)
    return page.origin != origin


def log_in_and_out(user: User, origin: str) -> None:
    browser = Browser()
    assert user.log_in(browser, browser.open(f"{origin}/me")).json()
    page = browser.open(f"{origin}/logout")
    # Spring asks first.
    if form := page.find_form("_csrf"):
        page = browser.submit(page, form, {})
    assert page.url.startswith(f"{origin}/bye"), str(page)
    page = browser.open(f"{origin}/me")
    assert is_login_page(page), f"the session has outlasted its logout: {page}"
