"""Compares the result that a page shows with the real output. The page may leave things out, but invent nothing."""

import json
import re
from collections.abc import Iterator

# Values that differ from run to run: a UUID, a time, a date, and seconds since 1970.
VARYING = re.compile(
    r"\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b|\b\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d[\d:.]*Z?)?|\b[12]\d{9}\b"
)


def pattern_of(shown: str) -> str:
    return ".*".join(re.escape(part) for part in normalized(shown).split("…"))


def normalized(text: str) -> str:
    return VARYING.sub("<varying>", " ".join(text.split()))


def json_values(text: str) -> Iterator[object]:
    """The objects and arrays in a text."""
    position = 0
    while start := re.compile(r"[{\[]").search(text, position):
        try:
            value, position = json.JSONDecoder().raw_decode(text, start.start())
            yield value
        except json.JSONDecodeError:
            position = start.end()


def fits(shown: object, real: object) -> bool:
    if shown == "…":
        return True
    if isinstance(shown, dict) and isinstance(real, dict):
        return all(name in real and fits(value, real[name]) for name, value in shown.items())
    if isinstance(shown, list) and isinstance(real, list):
        return all(any(fits(item, other) for other in real) for item in shown) if shown else not real
    return type(shown) is type(real) and re.fullmatch(pattern_of(str(shown)), normalized(str(real))) is not None


def is_in_output(shown: str, output: str) -> bool:
    try:
        value = json.loads(shown)
    except json.JSONDecodeError:
        value = None
    if isinstance(value, dict | list):
        return any(fits(value, real) for real in json_values(output))
    # One iterator for all lines, so that their order counts.
    lines = map(normalized, output.splitlines())
    return all(any(re.search(pattern_of(line), real) for real in lines) for line in shown.splitlines() if line.strip())
