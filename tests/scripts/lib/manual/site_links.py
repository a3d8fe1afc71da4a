"""Fails if a link, picture or script of a built site leads to no file or no anchor: site_links.py SITE."""

import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class SitePage(HTMLParser):
    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors = {""}
        self.links: set[str] = set()
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.anchors.update(value for name, value in attrs if name == "id" and value)
        self.links.update(value for name, value in attrs if name in ("href", "src") and value and tag != "base")


site = Path(sys.argv[1]).resolve()
pages = {path: SitePage(path) for path in site.rglob("*.html")}
dead, checked = [], 0
for path, page in pages.items():
    for link in map(urlsplit, page.links):
        if link.scheme:
            continue
        checked += 1
        target = (path.parent / unquote(link.path)).resolve() if link.path else path
        has_anchor = target not in pages or unquote(link.fragment) in pages[target].anchors
        if not (target.is_file() and target.is_relative_to(site) and has_anchor):
            dead.append(f"{path.relative_to(site)}: {link.geturl()}")
if dead or not checked:
    sys.exit("\n".join([f"{len(dead)} of {checked} links lead nowhere", *sorted(dead)]))
