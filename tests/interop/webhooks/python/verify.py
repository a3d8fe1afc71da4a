"""Verifies the request in HEADERS and BODY with SECRET, and prints the event's type."""

import json
import os

from standardwebhooks import Webhook

headers: dict[str, str] = json.loads(os.environ["HEADERS"])
print(Webhook(os.environ["SECRET"]).verify(os.environ["BODY"], headers)["type"])
