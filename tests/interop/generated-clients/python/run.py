"""Generates a client from the description of the server at BASE_URL, checks the types of the program that uses
it, and runs this program. DESCRIPTION names a file to generate it from instead."""

import os
import subprocess
import sys
import urllib.request
from pathlib import Path

tools = Path(sys.executable).parent
# openapi-python-client looks for ruff, which formats its code.
environment = os.environ | {"PATH": f"{tools}{os.pathsep}{os.environ['PATH']}"}


def run(*command: str | Path) -> None:
    subprocess.run(command, env=environment, check=True)


file = os.environ.get("DESCRIPTION")
source = Path(file).as_uri() if file else f"{os.environ['BASE_URL']}/openapi.json"
with urllib.request.urlopen(source, timeout=30) as answer:
    Path("openapi.json").write_bytes(answer.read())

options = ["--meta", "none", "--output-path", "hellojohn_client", "--fail-on-warning"]
run(tools / "openapi-python-client", "generate", "--path", "openapi.json", *options)
# The generator's own module `client.py` has errors of its own, so only the errors of the program count.
run(tools / "mypy", "--strict", "--follow-imports=silent", "story.py")
run(sys.executable, "story.py")
