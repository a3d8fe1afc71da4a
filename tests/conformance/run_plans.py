"""Drives the plans through the API of the conformance suite, and judges each module. scripts/conformance calls it."""

import argparse
import json
import os
import sys
import time
from collections import Counter
from pathlib import Path
from typing import Any
from urllib.parse import urlencode
from urllib.request import Request, urlopen

from suite_config import CAPTURING, PLANS, Json, plan_config

# How the expected warnings of a module begin. tests/conformance.md has the reasons.
EXPECTED_WARNINGS: dict[str, tuple[str, ...]] = {
    "oidcc-server": ("id_token contains non-requested claim 'tid'", "id_token contains non-requested claims."),
    "oidcc-scope-email": ("Unexpectedly found email in id_token.",),
    "oidcc-alternate-happy-flow": ("Unexpectedly found email in id_token.",),
    "oidcc-claims-essential": ("name not found in userinfo",),
}
EXPECTED_SKIPS = {"oidcc-unsigned-request-object-supported-correctly-or-rejected-as-unsupported"}

MODULE_SECONDS = 180


def call(suite: str, method: str, path: str, body: Json | None = None, **query: str) -> Any:
    data = None if body is None else json.dumps(body).encode()
    request = Request(f"{suite}/api/{path}?{urlencode(query)}", data, {"Content-Type": "application/json"}, method=method)
    with urlopen(request, timeout=60) as response:
        return json.load(response)


def run_module(suite: str, plan_id: str, module: Json) -> tuple[str, list[Json]]:
    """The result of a module, and its log."""
    query = {"test": module["testModule"], "plan": plan_id, "variant": json.dumps(module.get("variant") or {})}
    run = call(suite, "POST", "runner", **query)["id"]
    deadline = time.monotonic() + MODULE_SECONDS
    while (info := call(suite, "GET", f"info/{run}"))["status"] not in ("FINISHED", "INTERRUPTED"):
        if time.monotonic() > deadline:
            call(suite, "DELETE", f"runner/{run}")
            break
        time.sleep(0.3)
    result = info["result"] if info["status"] == "FINISHED" else info["status"]
    return result, call(suite, "GET", f"log/{run}")


def expected_result(module: str) -> str:
    if module in EXPECTED_SKIPS:
        return "SKIPPED"
    if module in EXPECTED_WARNINGS:
        return "WARNING"
    return "REVIEW" if module in CAPTURING else "PASSED"


def find_surprises(module: str, result: str, log: list[Json]) -> list[str]:
    known = EXPECTED_WARNINGS.get(module, ())
    surprises = [
        f"{entry['result']} {entry['src']}: {entry.get('msg')}"
        for entry in log
        if entry.get("result") == "FAILURE"
        or (entry.get("result") == "WARNING" and not entry.get("msg", "").startswith(known))
    ]
    if result != expected_result(module):
        surprises.append(f"expected {expected_result(module)}")
    return surprises


def save_log(directory: Path, module: str, log: list[Json]) -> None:
    """Writes the log, and the page that a reviewer must look at."""
    directory.mkdir(parents=True, exist_ok=True)
    (directory / f"{module}.json").write_text(json.dumps(log, indent=1), encoding="utf-8")
    for entry in log:
        if "page_source" in entry:
            (directory / f"{module}.html").write_text(entry["page_source"], encoding="utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for option in ("--suite", "--client-url", "--issuer", "--logs"):
        parser.add_argument(option, required=True)
    parser.add_argument("names", nargs="*", default=[""])
    options = parser.parse_args()
    print(f"Conformance suite {call(options.suite, 'GET', 'server')['version']}")
    results: Counter[str] = Counter()
    unexpected = 0
    for name, (variant, client_id) in PLANS.items():
        config = plan_config(options.issuer, options.client_url, client_id, os.environ["CLIENT_SECRET"])
        plan = call(options.suite, "POST", "plan", config, planName=name, variant=json.dumps(variant))
        print(f"\n{name}: {options.suite}/plan-detail.html?plan={plan['id']}")
        for entry in plan["modules"]:
            module = entry["testModule"]
            if not any(part in name or part in module for part in options.names):
                continue
            result, log = run_module(options.suite, plan["id"], entry)
            save_log(Path(options.logs, name), module, log)
            surprises = find_surprises(module, result, log)
            print(f"  {result:<11} {module}", *surprises, sep="\n      ", flush=True)
            results[result] += 1
            unexpected += bool(surprises)
    if not results:
        sys.exit("error: no plan or module has such a name")
    counts = ", ".join(f"{count} {result}" for result, count in results.most_common())
    print(f"\n{counts}; {unexpected} unexpected. The logs and captured pages are in {options.logs}.")
    sys.exit(1 if unexpected else 0)


if __name__ == "__main__":
    main()
