"""Checks the built site: every link and anchor exists, and no page loads anything from another host."""

import posixpath
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Document(HTMLParser):
    def __init__(self, path: Path) -> None:
        super().__init__()
        self.ids: set[str] = set()
        # The tag and URL of each link, image, script and style sheet.
        self.links: list[tuple[str, str]] = []
        self.feed(path.read_text("utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for key, value in attrs:
            if value and key == "id":
                self.ids.add(value)
            elif value and key in ("href", "src") and tag != "base":
                self.links.append((tag, value))


def broken_links(site: Path) -> Iterator[tuple[str, str]]:
    """Yields each problem with the page that has it."""
    files = {path.relative_to(site).as_posix() for path in site.rglob("*") if path.is_file()}
    documents = {file: Document(site / file) for file in sorted(files) if file.endswith(".html")}
    for page, document in documents.items():
        for tag, url in document.links:
            link = urlsplit(url)
            if link.scheme or link.netloc:
                if tag != "a":
                    yield page, f"loads {url} from another host"
                continue
            target = posixpath.normpath(posixpath.join(posixpath.dirname(page), unquote(link.path))) if link.path else page
            if target not in files:
                yield page, f"broken link: {url}"
            elif link.fragment and target in documents and unquote(link.fragment) not in documents[target].ids:
                yield page, f"broken anchor: {url.replace('.html#', '.md#')}"
