"""Runs pages of the manual for tests/scripts/manual/examples: run_examples.py PROGRAM DATA [--show] [PAGE…].

Each page gets a server of its own, because pages also change what tenants share, such as the global keys.
The server starts from the archive DATA, which saves the time for initdb and the migrations.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
import time
from pathlib import Path

from page_libraries import install_libraries
from page_steps import DOCS, SETUP_PAGE, MarkError, Step, read_steps
from shown_results import is_in_output

HERE = Path(__file__).resolve().parent
QUICK_STARTS = DOCS / "quickstarts"
# The program that logs in to a quick start, and what it imports.
LOGIN_PROGRAM = "tests/scripts/lib/manual/quickstart_login.mjs"
LOGIN_FILES = {name: DOCS.parent / name for name in (LOGIN_PROGRAM, "tests/interop/keycloak/node/browser.mjs")}
SECONDS_FOR_A_PAGE = 300
# The shell ignores the status of a command in `export A=$(…)` or in an argument, so its message counts too.
ERROR_LINE = re.compile(r"(?m)^(curl: \(\d+\)|error: |jq: (parse )?error).*")


def runs_by_default(page: Path) -> bool:
    return page.parent != QUICK_STARTS and not page.is_relative_to(DOCS / "develop") and page != DOCS / "reference/benchmarks.md"


def login_step(page: Path) -> Step:
    return Step(page, 1, f"export ISSUER PASSWORD USER_ID; node /tmp/steps/{LOGIN_PROGRAM} {page.stem}")


def write_script(steps: list[Step], directory: Path) -> None:
    script = [
        "if [[ -e /tmp/steps/data.tar ]]; then tar -xpf /tmp/steps/data.tar; fi",
        """trap 'echo "$LINENO" >>"${BASH_SOURCE[0]%.sh}.line"' ERR""",
        """trap 'grep -sE "^error|ERROR|refusals" ~/dev.log | tail -n 5 >/tmp/steps/server.log || true' EXIT""",
    ]
    for number, step in enumerate(steps):
        # The empty lines make the shell count lines as the page does.
        (directory / f"{number}.sh").write_text("\n" * (step.line - 1) + step.commands, encoding="utf-8")
        files = f"/tmp/steps/{number}"
        run = f". {files}.sh >{files}.output 2>&1"
        script.append(f"set +e; (set -e; {run}); echo $? >{files}.status; set -e" if step.failure else f"{run}; echo 0 >{files}.status")
    (directory / "script").write_text("\n".join(script) + "\n", encoding="utf-8")


def fault_of(step: Step, status: str, output: str) -> str:
    """Returns how the step differs from what its page says, or nothing."""
    kind, _, code = step.failure.partition(" ")
    if not status:
        return "the command failed"
    if kind == "HTTP" and (status == "0" or f"returned error: {code}" not in output):
        return f"the response must have the status {code}"
    if kind == "exit" and status != code:
        return f"the exit code is {status}, not {code}"
    if not kind and (error := ERROR_LINE.search(output)):
        return f"a command failed with: {error[0]}"
    if step.result and not is_in_output(step.result, output):
        return f"the output lacks the result that the page shows:\n{textwrap.indent(step.result.rstrip(), '    ')}"
    return ""


def run_steps(program: str, files: dict[str, Path], steps: list[Step], shown_page: Path | None) -> bool:
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)

        def recorded(file: str) -> str:
            return (directory / file).read_text(errors="replace").strip() if (directory / file).exists() else ""

        write_script(steps, directory)
        for target, source in files.items():
            (directory / target).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source, directory / target)
        try:
            subprocess.run([HERE / "sandbox", program, directory], timeout=SECONDS_FOR_A_PAGE, check=False)
        except subprocess.TimeoutExpired:
            print(f"the page did not end within {SECONDS_FOR_A_PAGE} s")
        for number, step in enumerate(steps):
            status, output = recorded(f"{number}.status"), recorded(f"{number}.output")
            fault = fault_of(step, status, output)
            if fault or step.page == shown_page:
                failed_lines = [] if status else recorded(f"{number}.line").split()
                line = failed_lines[-1] if failed_lines else step.line
                print(f"{os.path.relpath(step.page)}:{line}: {fault or 'passed'}")
                print(textwrap.indent(step.commands.strip(), "  $ "))
                print(textwrap.indent(output[-6000:], "  > "))
            if fault:
                print(textwrap.indent(recorded("server.log"), "  server: "))
                print(textwrap.indent(recorded("application.log")[-6000:], "  application: "))
                return False
    return True


def run_page(program: str, data: Path, page: Path, shows_output: bool) -> bool:
    name, began = os.path.relpath(page), time.monotonic()
    try:
        read = read_steps(page)
        libraries = install_libraries(read.steps, data.parents[1] / "manual-libraries")
    except MarkError as error:
        print(f"{name}:{error}\nFAILED {name}")
        return False
    setup = [] if read.has_own_server or page == SETUP_PAGE else read_steps(SETUP_PAGE).steps
    files = {"data.tar": data} if setup else {}
    if libraries:
        files["libraries.tar"] = libraries
    if page.parent == QUICK_STARTS:
        files |= LOGIN_FILES
        read.steps.append(login_step(page))
    shown_page = page if shows_output else None
    has_passed = not read.steps or run_steps(program, files, setup + read.steps, shown_page)
    counts = f"{len(read.steps)} blocks to run, {read.blocks_not_run} marked as not run"
    print(f"{'ok    ' if has_passed else 'FAILED'} {name}: {counts}, {time.monotonic() - began:.0f} s", flush=True)
    return has_passed


def main() -> None:
    program, data, *arguments = sys.argv[1:]
    pages = [Path(argument).resolve() for argument in arguments if argument != "--show"]
    if missing := [str(page) for page in pages if not page.is_file()]:
        sys.exit(f"error: there is no page {', '.join(missing)}")
    pages = pages or [page for page in sorted(DOCS.rglob("*.md")) if runs_by_default(page)]
    if failed := [os.path.relpath(page) for page in pages if not run_page(program, Path(data), page, "--show" in arguments)]:
        sys.exit(f"error: {len(failed)} of {len(pages)} pages failed: {' '.join(failed)}")


main()
