"""Builds the documentation site with mdBook, and fails on a broken link, an unlisted page or an overlong task page."""

import argparse
import contextlib
import functools
import http.server
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from api import Reference
from length import overlong_task_pages
from links import broken_links
from llms import publish_markdown
from pages import DOCS, ROOT, Book

HERE = Path(__file__).resolve().parent
# Marks a directory as an earlier build, which is safe to replace.
MARKER = ".nojekyll"


def build(work: Path) -> list[str]:
    """Builds the site in `work/book`, and returns the problems that it found."""
    book = Book(work / "src")
    book.write({DOCS / "reference/api-reference.md": Reference().pages()})
    for name in ["book.toml", "site.css", "site.js"]:
        shutil.copy(HERE / name, work)
    (work / "theme").mkdir()
    shutil.copy(ROOT / "console/public/icon.svg", work / "theme/favicon.svg")
    with (work / "book.toml").open("a") as config:
        config.write("\n[output.html.search.chapter]\n")
        config.writelines(f"{json.dumps(page)} = {{ enable = false }}\n" for page in book.unsearched)

    # mdBook only warns about faults such as an unclosed HTML tag, so any output counts as a problem.
    mdbook = subprocess.run(["mdbook", "build", work], env=os.environ | {"MDBOOK_LOG": "warn"}, capture_output=True, text=True)
    problems = [*book.problems, *overlong_task_pages(), *mdbook.stderr.splitlines()]
    if mdbook.returncode != 0:
        return [*problems, f"mdbook exited with code {mdbook.returncode}"]
    publish_markdown(work / "src", work / "book")
    return problems + [f"{book.origin(page)}: {problem}" for page, problem in broken_links(work / "book")]


def serve(site: Path, port: int) -> None:
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=str(site))
    with http.server.ThreadingHTTPServer(("127.0.0.1", port), handler) as server, contextlib.suppress(KeyboardInterrupt):
        print(f"Serving it at http://127.0.0.1:{server.server_port}/. Press Ctrl-C to stop.", flush=True)
        server.serve_forever()


def main() -> None:
    default = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")) / "site"
    parser = argparse.ArgumentParser(prog="docs/site/build", description=__doc__)
    parser.add_argument("--output", type=Path, default=default, metavar="DIRECTORY", help="default: target/site")
    parser.add_argument("--serve", type=int, nargs="?", const=8000, metavar="PORT", help="then serve it, by default on port 8000")
    arguments = parser.parse_args()
    site: Path = arguments.output.resolve()
    earlier_build = (site / MARKER).exists() and (site / "toc.html").exists()
    if site.exists() and not earlier_build and (site.is_file() or any(site.iterdir())):
        sys.exit(f"{site} holds something other than an earlier build; choose another --output")

    with tempfile.TemporaryDirectory() as work:
        if problems := build(Path(work)):
            sys.exit("\n".join(dict.fromkeys(problems)))
        if site.exists():
            shutil.rmtree(site)
        shutil.copytree(Path(work) / "book", site)
    print(f"Built the site: {(site / 'index.html').as_uri()}")
    if arguments.serve is not None:
        serve(site, arguments.serve)


if __name__ == "__main__":
    main()
