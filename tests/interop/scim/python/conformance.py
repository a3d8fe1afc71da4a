"""Runs every check of scim2-tester against BASE_URL with TOKEN. Warnings and skipped checks count as failures."""

import os
import sys

from httpx2 import Client
from scim2_client.engines.httpx2 import SyncSCIMClient
from scim2_tester import Status, check_server
from scim2_tester.utils import ResourceManager

PASSED = (Status.SUCCESS, Status.COMPLIANT, Status.ACCEPTABLE)


def clean_up_once(manager, clean_up=ResourceManager.cleanup):
    """After each check the tester deletes again all that it has ever made, which would be two thirds of its requests."""
    clean_up(manager)
    manager.resources.clear()


ResourceManager.cleanup = clean_up_once
http = Client(
    base_url=os.environ["BASE_URL"],
    headers={"Authorization": f"Bearer {os.environ['TOKEN']}"},
    timeout=30,
    trust_env=False,
)
results = check_server(SyncSCIMClient(http), seed=int(os.environ.get("SEED", "1")))
failed = [result for result in results if result.status not in PASSED]
for result in failed:
    print(result.status.name, result.resource_type, result.title, result.reason)
print(f"{len(results) - len(failed)} of {len(results)} checks passed")
# Without a usable description of the server the tester ends early.
checked = {result.resource_type for result in results}
sys.exit(bool(failed) or not {"User", "Group"} <= checked)
