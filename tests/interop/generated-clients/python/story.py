"""openapi-python-client."""

import os
from http import HTTPStatus

from hellojohn_client import AuthenticatedClient
from hellojohn_client.api.audit import list_audit_events
from hellojohn_client.api.clients import put_client
from hellojohn_client.api.rbac import change_user_roles
from hellojohn_client.api.tenants import list_tenants, put_tenant
from hellojohn_client.api.users import create_user, search_users
from hellojohn_client.models import (
    AuditPage,
    ClientPatch,
    Consistency,
    NewUser,
    OAuthClient,
    Problem,
    RoleChange,
    TenantPage,
    TenantPatch,
    UserAnswer,
    UserPage,
    UserRoles,
)
from hellojohn_client.types import UNSET, Unset

api = AuthenticatedClient(os.environ["BASE_URL"], token=os.environ["TOKEN"])
SLUG = "openapi-python-client"
CALLBACK = "https://app.example.com/callback"

made = put_tenant.sync_detailed(SLUG, client=api, body=TenantPatch(name="Python"))
assert made.status_code == HTTPStatus.CREATED, made
tenants = list_tenants.sync(client=api, consistency=Consistency.LINEARIZABLE)
assert isinstance(tenants, TenantPage), tenants
assert any(tenant.slug == SLUG and tenant.name == "Python" for tenant in tenants.items)

web = put_client.sync_detailed(SLUG, "web", client=api, body=ClientPatch(redirect_uris=[CALLBACK], enabled=False))
tag = web.headers["etag"]
renamed = put_client.sync(SLUG, "web", client=api, body=ClientPatch(name="Web"), if_match=tag)
assert isinstance(renamed, OAuthClient), renamed
assert (renamed.name, renamed.enabled, renamed.redirect_uris) == ("Web", False, [CALLBACK])
stale = put_client.sync(SLUG, "web", client=api, body=ClientPatch(name="Old"), if_match=tag)
assert isinstance(stale, Problem), stale
assert (stale.status, stale.code, stale.current_revision) == (412, "precondition_failed", 2)

person = NewUser(tenant_id=SLUG, email="ann@example.com", given_name="Ann")
ann = create_user.sync(client=api, body=person)
assert isinstance(ann, UserAnswer), ann
again = create_user.sync(client=api, body=person)
assert isinstance(again, Problem), again
assert (again.status, again.code) == (409, "email_taken")
found = search_users.sync(client=api, tenant_id=SLUG, q="ann")
assert isinstance(found, UserPage), found
assert [user.id for user in found.items] == [ann.user.id]
roles = change_user_roles.sync(ann.user.id, client=api, tenant_id=SLUG, body=RoleChange(add=["editor"]))
assert isinstance(roles, UserRoles), roles
assert roles.roles == ["editor"]

actions: list[str] = []
cursor: str | Unset | None = UNSET
while cursor is not None:
    page = list_audit_events.sync(client=api, tenant_id=SLUG, limit=1, cursor=cursor)
    assert isinstance(page, AuditPage), page
    actions += [event.action for event in page.items]
    cursor = page.next_cursor
assert len(actions) >= 2, actions

wrong = put_client.sync(SLUG, "web", client=api, body=ClientPatch(redirect_uris=["no address"]))
assert isinstance(wrong, Problem), wrong
assert wrong.status == 422 and wrong.errors and wrong.errors[0].field == "redirect_uris[0]", wrong
print("openapi-python-client: ok")
