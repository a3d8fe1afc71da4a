"""Writes the sources of mdBook for scripts/manual: prepare_pages.py CHECKOUT DESTINATION.

The pages of docs/ keep their paths. Each other file that they link to becomes a page below files/.
"""

import html
import os
import re
import shutil
import sys
from pathlib import Path

ROOT = Path(sys.argv[1]).resolve()
DOCS = ROOT / "docs"
DESTINATION = Path(sys.argv[2])
LINK = re.compile(r"\[([^]]*)\]\(([^)#:]+\.md)\)")
# Code comes first, so that a link inside it stays as it is.
CODE_OR_TARGET = re.compile(r"```.*?```|`[^`]*`|\]\(([^)#:]+)(?=[)#])", re.DOTALL)
PICTURES = {".png", ".svg", ".jpg"}


def site_path(source: Path) -> Path:
    if source.is_relative_to(DOCS):
        return (source / "README.md" if source.is_dir() else source).relative_to(DOCS)
    path = "files" / source.relative_to(ROOT)
    return path if source.suffix in {".md", *PICTURES} else path.with_name(f"{path.name}.md")


def as_markdown(source: Path) -> str:
    title = f"# `{source.relative_to(ROOT)}`\n\n"
    if source.is_dir():
        return title + "".join(f"- [{entry.name}]({source.name}/{entry.name})\n" for entry in sorted(source.iterdir()))
    text = source.read_text(encoding="utf-8")
    return text if source.suffix == ".md" else f"{title}`````{source.suffix[1:]}\n{text.rstrip()}\n`````\n"


def write_page(source: Path, description: str) -> set[Path]:
    """Returns the files that the page links to."""
    linked = set()

    def retarget(found: re.Match[str]) -> str:
        if found[1] is None:
            return found[0]
        target = (source.parent / found[1]).resolve()
        if not (target.exists() and target.is_relative_to(ROOT)):
            sys.exit(f"error: {source.relative_to(ROOT)} links to {found[1]}, which does not exist")
        linked.add(target)
        return "](" + os.path.relpath(site_path(target), site_path(source).parent)

    destination = DESTINATION / site_path(source)
    destination.parent.mkdir(parents=True, exist_ok=True)
    if source.suffix in PICTURES:
        shutil.copyfile(source, destination)
        return linked
    text = as_markdown(source)
    if source.is_dir() or source.suffix == ".md":
        text = CODE_OR_TARGET.sub(retarget, text)
    if description:
        # The index describes a page in the words that people search for.
        keywords = f"\n<p hidden>{html.escape(description)}.</p>\n\n"
        text = re.sub(r"(?m)^# .*\n", lambda title: title[0] + keywords, text, count=1)
    destination.write_text(text, encoding="utf-8")
    return linked


def read_index() -> tuple[list[str], dict[Path, str]]:
    """Returns the lines of the side bar, and the description of each page in it.

    A row of a table or list gives one entry. Further pages that only this row names are nested below it.
    """
    lines = (DOCS / "README.md").read_text(encoding="utf-8").splitlines()
    rows = {line: LINK.findall(line) for line in lines if line.startswith(("|", "- "))}
    first_links = {links[0][1] for links in rows.values() if links}
    side_bar, indent = ["[Contents](README.md)"], ""
    descriptions = {DOCS / "README.md": ""}
    for line in lines:
        if line.startswith("## "):
            side_bar.append(f"\n# {line[3:]}\n")
            indent = ""
        elif line.startswith("### "):
            side_bar.append(f"- [{line[4:]}]()")
            indent = "  "
        for number, (title, target) in enumerate(rows.get(line, [])):
            page = (DOCS / target).resolve()
            if page.is_relative_to(DOCS) and page not in descriptions and (number == 0 or target not in first_links):
                side_bar.append(f"{indent}{'  ' if number else ''}- [{title}]({target})")
                descriptions[page] = "" if number else LINK.sub(r"\1", line.partition(f"({target})")[2]).strip("|:. ")
    return side_bar, descriptions


def main() -> None:
    side_bar, descriptions = read_index()
    if unlisted := [str(page.relative_to(ROOT)) for page in DOCS.rglob("*.md") if page not in descriptions]:
        sys.exit(f"error: add a row to docs/README.md for {', '.join(unlisted)}")
    waiting, written = set(descriptions), {DOCS}
    while waiting:
        source = waiting.pop()
        written.add(source)
        if not (source.is_dir() and source.is_relative_to(DOCS)):
            waiting |= write_page(source, descriptions.get(source, "")) - written
    side_bar.append("\n---\n\n- [Files of the repository]()")
    for source in sorted(written):
        if not source.is_relative_to(DOCS) and source.suffix not in PICTURES:
            side_bar.append(f"  - [{source.relative_to(ROOT)}]({site_path(source)})")
    (DESTINATION / "SUMMARY.md").write_text("\n".join(side_bar) + "\n", encoding="utf-8")


main()
