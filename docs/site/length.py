"""Keeps the manual's task pages short. Reference pages and upgrade notes can have any length."""

from collections.abc import Iterator

from pages import DOCS, name

MAX_WORDS = 1500
OTHER_FOLDERS = {"decisions", "develop", "reference", "site"}


def overlong_task_pages() -> Iterator[str]:
    """Yields a problem for each task page above the limit. Code and tables count, as in `wc -w`."""
    for page in sorted(DOCS.glob("*/*.md")):
        words = len(page.read_text("utf-8").split())
        if words > MAX_WORDS and page.parent.name not in OTHER_FOLDERS and not page.name.startswith("upgrading-"):
            yield f"{name(page)}: {words} words exceed the limit of {MAX_WORDS}; move detailed rules to docs/reference"
