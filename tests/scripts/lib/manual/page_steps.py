"""Reads the blocks and marks of a page of the manual. docs/develop/contributing.md explains the marks."""

import re
import shlex
import textwrap
from dataclasses import dataclass, field
from pathlib import Path

DOCS = Path(__file__).resolve().parents[4] / "docs"
SETUP_PAGE = DOCS / "examples.md"
BLOCK_OR_COMMENT = re.compile(
    r"^ *```(?P<language>\w*)[^\n]*\n(?P<code>.*?)^ *```$|^ *<!--(?P<comment>.*?)-->", re.DOTALL | re.MULTILINE
)
BLOCK_MARK = re.compile(r"run|result|install|serve: \d+|not run: \S.*|file: [\w./\[\]-]+|fails: (HTTP|exit) \d+", re.DOTALL)
# What may stand before the name of a command.
COMMAND = r"(?m)(?:^|[|&;({!]|\b(?:do|then|else|if|until|while|time|xargs|exec|env|timeout \w+) )\s*(?:\w+=\S*\s+)*(?:[\w./]*/)?"
CHANGES_A_MACHINE = re.compile(
    COMMAND + r"(sudo|su|runuser|systemctl|systemd-run|journalctl|service|apt|apt-get|dpkg|docker|podman|kubectl|helm|ssh|scp"
    r"|patronictl|etcdctl|pgbackrest|ansible-playbook|useradd|mount|reboot|cargo|npm|npx|pip)(?!\S)"
)


class MarkError(Exception):
    def __init__(self, line: int, cause: str) -> None:
        super().__init__(f"{line}: {cause}")


@dataclass
class Step:
    """Commands of a page, and what they must give."""

    page: Path
    line: int
    commands: str
    # "HTTP 400" or "exit 2".
    failure: str = ""
    result: str = ""
    is_file: bool = False
    # Commands that run outside the sandbox. The step then unpacks what they have made.
    installation: str = ""


@dataclass
class PageSteps:
    steps: list[Step] = field(default_factory=list)
    has_own_server: bool = False
    blocks_not_run: int = 0


def local(text: str) -> str:
    """Puts the server of docs/examples.md in place of the manual's host."""
    return text.replace("https://id.example.com", "http://localhost:8080")


def shell_step(page: Path, line: int, commands: str, failure: str = "") -> Step:
    if found := CHANGES_A_MACHINE.search(commands):
        raise MarkError(line, f"`{found[1]}` is never run; put <!-- not run: REASON --> before the block")
    return Step(page, line, commands, failure)


def server_step(page: Path, line: int, commands: str, port: str) -> Step:
    start = f"(\n{commands}) >/tmp/steps/application.log 2>&1 &"
    # The page's time limit bounds the wait.
    return Step(page, line, f"{start}\nuntil (: </dev/tcp/localhost/{port}) 2>/dev/null; do kill -0 $!; sleep 0.2; done")


def read_steps(page: Path) -> PageSteps:
    text, read = local(page.read_text(encoding="utf-8")), PageSteps()
    functions = re.findall(r"(?m)^ *(\w+)\(\) \{", SETUP_PAGE.read_text(encoding="utf-8") + text)
    example = re.compile(COMMAND + rf"({'|'.join(['hellojohn', 'curl', *functions])})(?![^\s)|;])")
    mark, mark_end, is_off, previous = "", 0, False, None
    for found in BLOCK_OR_COMMENT.finditer(text):
        line = text.count("\n", 0, found.start()) + 1
        if mark and (found["code"] is None or text[mark_end : found.start()].strip()):
            break
        if found["code"] is None:
            comment = found["comment"].strip()
            if BLOCK_MARK.fullmatch(comment):
                mark, mark_end = comment, found.end()
            elif re.match(r"setup\s", comment):
                first, _, rest = found["comment"].lstrip().removeprefix("setup").partition("\n")
                read.steps.append(shell_step(page, line, f"{first.strip()}\n{textwrap.dedent(rest)}"))
            elif re.match(r"not run below: \S", comment):
                is_off = True
            elif re.match(r".*[Gg]enerated from", comment):
                break
            elif comment == "own server":
                read.has_own_server = True
            elif re.match(r"(run|not run|fails?|file|results?|set-?up|serve)\b", comment):
                raise MarkError(line, f"<!-- {comment} --> is no mark, or lacks its reason")
            continue

        code, (kind, _, argument), mark = textwrap.dedent(found["code"]), mark.partition(": "), ""
        is_shell = found["language"] in ("sh", "bash", "shell", "console")
        is_example = is_shell and bool(example.search(code) or CHANGES_A_MACHINE.search(code))
        if kind == "result":
            if previous is None or previous.result or not code.strip():
                raise MarkError(line, "a result must have text, and follow a block that is run")
            previous.result = code
        elif kind == "file":
            write = f"printf %s {shlex.quote(code)} | install -Dm600 /dev/stdin {shlex.quote(argument)}"
            read.steps.append(Step(page, line, write, is_file=True))
        elif kind == "install":
            read.steps.append(Step(page, line, "tar -xf /tmp/steps/libraries.tar", installation=code))
        elif kind == "serve":
            read.steps.append(server_step(page, line, code, argument))
        elif kind in ("run", "fails") or (is_example and not kind and not is_off):
            previous = shell_step(page, line + 1, code, argument)
            read.steps.append(previous)
        elif is_example:
            read.blocks_not_run += 1
            previous = None
    if mark:
        raise MarkError(text.count("\n", 0, mark_end) + 1, f"a block must follow <!-- {mark} --> directly")
    return read
