"""Makes the tables, sentences and chart of scripts/benchmarks/keycloak-server from its results, which are lines of JSON.

keycloak_report.py RESULTS table equal|defaults | resources | warm-up | summary VERSION | chart VERSION | is-level | check | misses
"""

import json
import os
import sys
from collections.abc import Sequence
from pathlib import Path
from statistics import fmean, median
from typing import Any

Result = dict[str, Any]

RESULTS: list[Result] = [json.loads(line) for line in Path(sys.argv[1]).read_text().splitlines()]
SERVERS = "ours", "theirs"
ROWS = list(dict.fromkeys(result["what"] for result in RESULTS if "what" in result))
AUDITED = "refresh", "single sign-on", "password login"
# Times Keycloak's rate at equal work.
LEAST_TIMES = {"userinfo": 5, "introspection": 5, "refresh": 3, "single sign-on": 4, "password login": 2.5}
MOST_MEMORY_SHARE = 0.1
# The mean gain of all rows from one round to the next that ends the warm-up, and the gain that shows that it ended too soon.
LEVEL_GAIN, RISING_GAIN = 1.03, 1.15


def select(**fields: str) -> list[Result]:
    return [result for result in RESULTS if fields.items() <= result.items()]


def divide(one: float, other: float) -> float:
    """A turn of a quick run can take no measurable time."""
    return one / other if other > 0 else 0


def turn_rate(turn: Result, with_postgres: bool = True) -> float:
    """The requests under way at the end of a turn have taken time too. To leave them out would wrong the slower server."""
    return divide(turn["answers"] + turn["unanswered"], turn["cpu"] - turn["compiler"] + with_postgres * turn["postgres"])


def counted(table: str, what: str, server: str) -> list[Result]:
    return select(kind="counted", table=table, what=what, server=server)


def rates(table: str, what: str, with_postgres: bool = True) -> list[float]:
    return [median(turn_rate(turn, with_postgres) for turn in counted(table, what, each)) for each in SERVERS]


def times(what: str) -> float:
    return divide(*rates("equal", what))


def spread(table: str, what: str) -> str:
    rounds = zip(*(counted(table, what, server) for server in SERVERS), strict=True)
    ratios = [divide(turn_rate(ours), turn_rate(theirs)) for ours, theirs in rounds]
    return f"{min(ratios):.2f} to {max(ratios):.2f}"


def peaks(table: str) -> list[float]:
    return [max(turn["mib"] for turn in select(table=table, server=server)) for server in SERVERS]


def starts(field: str) -> list[float]:
    return [select(kind="start", server=server)[0][field] for server in SERVERS]


def keycloak_rounds() -> list[list[Result]]:
    turns = [turn for turn in select(table="equal", server="theirs") if turn["kind"] != "first"]
    return list(map(list, zip(*([turn for turn in turns if turn["what"] == what] for what in ROWS), strict=True)))


def gain(earlier: list[Result], later: list[Result]) -> float:
    return fmean(divide(turn_rate(new), turn_rate(old)) for old, new in zip(earlier, later, strict=True))


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 20 else f"{value:.1f}"


def print_table(heads: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
    head, *lines = (f"| {' | '.join(cells)} |" for cells in (heads, *rows))
    print(head, "|---|" + "---:|" * (len(heads) - 1), *lines, sep="\n")


def print_rates(table: str) -> None:
    rows = []
    for what in ROWS:
        both = rates(table, what)
        ratios = f"{divide(*both):.2f}", spread(table, what), f"{divide(*rates(table, what, with_postgres=False)):.2f}"
        p99 = (median(turn["p99_ms"] for turn in counted(table, what, server)) for server in SERVERS)
        rows.append([what, *map(number, both), *ratios, *map(number, p99)])
    heads = "ratio", "spread", "ratio without PostgreSQL's time", "our p99, ms", "Keycloak's p99, ms"
    print_table(["work", "hellojohn", "Keycloak", *heads], rows)


def print_resources() -> None:
    figures = {
        "idle memory, MiB": starts("mib"),
        "of that, pages of the program's files, MiB": starts("file_mib"),
        "most memory at equal work, MiB": peaks("equal"),
        "most memory in the turns with defaults, MiB": peaks("defaults"),
        "start until ready, s": starts("seconds"),
        "processor time of the start, s": starts("cpu"),
    }
    rows = [[name, *map(number, both), f"{divide(*both):.0%}"] for name, both in figures.items()]
    print_table(["figure", "hellojohn", "Keycloak", "our share"], rows)


def print_warm_up() -> None:
    rounds = keycloak_rounds()
    rows = [[what, *(number(turn_rate(turns[place])) for turns in rounds)] for place, what in enumerate(ROWS)]
    shares = (divide(sum(t["compiler"] for t in turns), sum(t["cpu"] for t in turns)) for turns in rounds)
    rows.append(["the compiler's share of the JVM's time", *(f"{share:.0%}" for share in shares)])
    print_table(["work", *(turns[0]["kind"] for turns in rounds)], rows)


def print_summary(version: str) -> None:
    ours, theirs = starts("mib")
    weakest, *_, strongest = sorted(ROWS, key=times)
    slower = [
        f" With each side's defaults, Keycloak is {divide(*reversed(both)):.1f} times as fast at a {what}"
        + (", because its hash is cheaper." if what == "password login" else " request.")
        for what in ROWS
        if (both := rates("defaults", what))[0] < both[1]
    ]
    print(
        f"**At equal work and processor time, hellojohn serves {times(weakest):.1f} to {times(strongest):.1f} times as many "
        f"requests as Keycloak {version}.** The weakest row is \"{weakest}\".{''.join(slower)} "
        f"An idle node has {ours:,} MiB of memory, and Keycloak {theirs:,} MiB."
    )


STYLE = (
    "text{font:13px system-ui,Helvetica,Arial,sans-serif;fill:#1f2328}.title{font-size:19px;font-weight:600}"
    ".strong{font-weight:600}.note{font-size:12px;fill:#59636e}.end{text-anchor:end}.card{fill:#fff;stroke:#d1d9e0}"
    ".ours{fill:#2f81f7}.theirs{fill:#afb8c1}@media(prefers-color-scheme:dark){text{fill:#f0f6fc}.note{fill:#9198a1}"
    ".card{fill:#0d1117;stroke:#3d444d}.theirs{fill:#656c76}}"
)


def text(x: float, y: int, words: str, style: str = "") -> str:
    return f'<text class="{style}" x="{x:.0f}" y="{y}">{words}</text>'


def draw_pair(y: int, name: str, both: list[float], ratio: str) -> list[str]:
    parts = [text(24, y + 19, name), text(856, y + 19, ratio, "strong end")]
    for top, server, value in zip((y, y + 16), SERVERS, both, strict=True):
        width = 540 * divide(value, max(both))
        parts.append(f'<rect class="{server}" x="170" y="{top}" width="{width:.1f}" height="13" rx="2"/>')
        parts.append(text(176 + width, top + 11, number(value), "note"))
    return parts


def print_chart(version: str) -> None:
    title = f"hellojohn beside Keycloak {version}, at equal work"
    parts = [text(24, 40, title, "title"), text(24, 62, "Each pair of bars has its own scale, from zero.", "note")]
    for x, server, name in zip((690, 786), SERVERS, ("hellojohn", "Keycloak"), strict=True):
        parts += [f'<rect class="{server}" x="{x}" y="52" width="11" height="11"/>', text(x + 17, 62, name, "note")]
    y = 98
    parts.append(text(24, y, "Requests for a second of processor time, with PostgreSQL's (more is better)", "strong"))
    for what in ROWS:
        parts += draw_pair(y + 14, what, rates("equal", what), f"{times(what):.1f} ×")
        y += 42
    y += 36
    parts.append(text(24, y, "Memory of the server in MiB (less is better)", "strong"))
    for name, both in ("idle", starts("mib")), ("under load", peaks("equal")):
        parts += draw_pair(y + 14, name, both, f"{divide(*both):.0%}")
        y += 42
    height = y + 24
    print(f'<svg xmlns="http://www.w3.org/2000/svg" width="880" height="{height}" viewBox="0 0 880 {height}" role="img">')
    print(f"<title>{title}</title>\n<style>{STYLE}</style>")
    print(f'<rect class="card" x=".5" y=".5" width="879" height="{height - 1}" rx="8"/>', *parts, "</svg>", sep="\n")


def check() -> None:
    for turn in select(kind="counted"):
        name = f"{turn['what']} of {turn['server']} in the table {turn['table']}"
        if turn["failed"]:
            sys.exit(f"{turn['failed']} requests failed: {name}")
        is_audited = turn["what"] in AUDITED and (turn["server"], turn["table"]) != ("theirs", "defaults")
        # In a quick run, one row of a background job can outnumber the answers.
        is_judged = turn["answers"] > 0 and (is_audited or os.environ.get("HJ_BENCH_QUICK") != "1")
        if is_judged and is_audited != (turn["audit_rows"] >= turn["answers"]):
            sys.exit(f"the audit is not as described: {turn['audit_rows']} rows for {turn['answers']} answers: {name}")


def print_misses() -> None:
    misses = [f"{what} is below {least} times Keycloak" for what, least in LEAST_TIMES.items() if times(what) < least]
    for name, both in ("idle", starts("mib")), ("under load", peaks("equal")):
        if divide(*both) > MOST_MEMORY_SHARE:
            misses.append(f"memory {name} is above {MOST_MEMORY_SHARE:.0%} of Keycloak's")
    rounds = [turns for turns in keycloak_rounds() if turns[0]["kind"] == "counted"]
    if gain(rounds[0], rounds[-1]) > RISING_GAIN:
        misses.append("Keycloak's rate was still rising, so it needs a later --warm-until")
    print("; ".join(misses))


match sys.argv[2:]:
    case ["table", which]:
        print_rates(which)
    case ["resources"]:
        print_resources()
    case ["warm-up"]:
        print_warm_up()
    case ["summary", release]:
        print_summary(release)
    case ["chart", release]:
        print_chart(release)
    case ["is-level"]:
        so_far = keycloak_rounds()
        sys.exit(0 if len(so_far) >= 3 and gain(*so_far[-2:]) < LEVEL_GAIN else 1)
    case ["check"]:
        check()
    case ["misses"]:
        print_misses()
    case _:
        sys.exit(__doc__)
