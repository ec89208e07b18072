"""Prepares mdBook's source directory from the repository's Markdown, whose links are written for a Git host.

The sidebar is docs/SUMMARY.md. An entry for a directory stands for all of its pages. Any other file that a page links to
gets a page that shows its source, so that the site is complete without the repository.
"""

import os
import posixpath
import re
import shutil
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote, unquote, urlsplit

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
SUMMARY = DOCS / "SUMMARY.md"

IMAGES = {".png", ".jpg", ".svg", ".gif", ".webp"}
LANGUAGES = {".yml": "yaml", ".md": "markdown", ".py": "python", ".rs": "rust", ".ts": "typescript", ".proto": "text"}
# A larger file can only be downloaded.
MAX_SHOWN_BYTES = 200_000
MAX_DIRECTORY_FILES = 200

ENTRY = re.compile(r"(?P<prefix> *(?:- )?)\[(?P<title>.+)\]\((?P<target>.+)\)")
# Code is matched too, so that a link inside it is left alone.
CODE_OR_LINK = re.compile(
    r"^ *(?P<fence>`{3,}).*?^ *(?P=fence)$|(?P<ticks>`+).+?(?P=ticks)|\]\((?P<target>[^()\s]+)\)", re.MULTILINE | re.DOTALL
)


@dataclass
class Page:
    """A generated page. Its path is relative to the site's root."""

    title: str
    path: str
    text: str


@dataclass
class Generated:
    """Text to append to a page of the manual, and the pages to list under it in the sidebar."""

    appendix: str
    pages: list[Page]


def name(path: Path) -> str:
    return path.relative_to(ROOT).as_posix()


def location(path: Path) -> str:
    """Where a file of the repository goes in the site."""
    if path == DOCS / "README.md":
        return "index.md"
    return path.relative_to(DOCS).as_posix() if DOCS in path.parents else f"repository/{name(path)}"


def relative(target: str, page: str) -> str:
    return quote(posixpath.relpath(target, posixpath.dirname(page) or "."))


def title(page: Path) -> str:
    return page.read_text("utf-8").partition("\n")[0].removeprefix("# ")


class Book:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.problems: list[str] = []
        self.unsearched: list[str] = []
        # The manual's pages and directories of pages, with their places in the site.
        self.pages: dict[Path, str] = {}
        # The other files and directories that they link to.
        self.sources: set[Path] = set()

    def write(self, generated: dict[Path, Generated]) -> None:
        lines = SUMMARY.read_text("utf-8").splitlines()
        end = lines.index("---") if "---" in lines else len(lines)
        sidebar = [entry for line in lines[:end] for entry in self.read_entry(line, generated)]
        manual = set(self.pages)
        sidebar += [entry for line in lines[end:] for entry in self.read_entry(line, generated)]
        # Browsers download the whole search index, so it covers only the user's manual.
        self.unsearched += [page for path, page in self.pages.items() if path not in manual and page not in self.unsearched]

        for path in sorted(set(DOCS.rglob("*.md")) - set(self.pages) - {SUMMARY}):
            self.problems.append(f"{name(path)}: missing from the sidebar; add it to {name(SUMMARY)}")
        self.pages[SUMMARY] = "contents.md"
        for path, page in self.pages.items():
            if path.is_file():
                appendix = generated[path].appendix if path in generated else ""
                self.put(page, self.rewrite_links(path) + appendix)
        sidebar += ["", "---", "", *self.write_sources(), "- [All pages](contents.md)"]
        self.unsearched.append("contents.md")
        self.put("SUMMARY.md", "\n".join(sidebar))

    def origin(self, html: str) -> str:
        """The file to edit for a page of the built site."""
        page = html.removesuffix(".html") + ".md"
        return next((name(path) for path, place in self.pages.items() if place == page), html)

    def put(self, page: str, text: str) -> None:
        (self.directory / page).parent.mkdir(parents=True, exist_ok=True)
        (self.directory / page).write_text(text, "utf-8")

    def copy(self, path: Path) -> str:
        (self.directory / location(path)).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(path, self.directory / location(path))
        return location(path)

    def read_entry(self, line: str, generated: dict[Path, Generated]) -> list[str]:
        """Records the pages that a line of the sidebar stands for, and returns mdBook's lines for them."""
        entry = ENTRY.fullmatch(line)
        if not entry:
            return [line]
        path = self.resolve(SUMMARY, entry["target"])
        if not path:
            return []
        children: list[tuple[str, str]] = []
        if path.is_dir():
            self.pages[path] = f"{location(path)}/index.md"
            files = sorted(path.glob("*.md"))
            self.pages |= {file: location(file) for file in files}
            children = [(title(file), location(file)) for file in files]
            items = "".join(f"- [{title(file)}]({file.name})\n" for file in files)
            self.put(self.pages[path], f"# {entry['title']}\n\n{items}")
            self.unsearched.append(self.pages[path])
        else:
            self.pages[path] = location(path)
        for page in generated[path].pages if path in generated else []:
            self.put(page.path, page.text)
            children.append((page.title, page.path))
        prefix = entry["prefix"]
        return [f"{prefix}[{entry['title']}]({self.pages[path]})", *(f"  {prefix}[{text}]({page})" for text, page in children)]

    def resolve(self, page: Path, target: str) -> Path | None:
        path = Path(os.path.normpath(page.parent / unquote(target)))
        if path.exists() and ROOT in path.parents:
            return path
        self.problems.append(f"{name(page)}: broken link: {target}")
        return None

    def rewrite_links(self, page: Path) -> str:
        def rewrite(match: re.Match[str]) -> str:
            link = urlsplit(match["target"] or "")
            if link.scheme or link.netloc or not link.path:
                return match[0]
            path = self.resolve(page, link.path)
            if not path:
                return "](#)"
            if path in self.pages:
                target = self.pages[path]
            elif path.suffix in IMAGES:
                target = self.copy(path)
            else:
                self.sources.add(path)
                target = f"{location(path)}.md"
            return f"]({relative(target, self.pages[page])}{'#' if link.fragment else ''}{link.fragment})"

        return CODE_OR_LINK.sub(rewrite, page.read_text("utf-8"))

    def write_sources(self) -> list[str]:
        """Writes a page for each linked file and directory, and returns their lines of the sidebar."""
        for directory in [path for path in self.sources if path.is_dir()]:
            files = sorted(file for file in directory.rglob("[!.]*") if file.is_file() and file.suffix != ".pyc")
            if len(files) > MAX_DIRECTORY_FILES:
                self.problems.append(f"{name(directory)} has too many files to show; link to one of them instead")
                files = []
            self.sources.update(files)
            self.write_listing(f"{location(directory)}.md", name(directory), files)
        for path in self.sources:
            if path.is_file():
                self.write_source(path)
        paths = sorted(self.sources)
        self.write_listing("repository/index.md", "Linked files", paths)
        self.unsearched += ["repository/index.md", *(f"{location(path)}.md" for path in paths)]
        return ["- [Linked files](repository/index.md)", *(f"  - [`{name(path)}`](<{location(path)}.md>)" for path in paths)]

    def write_listing(self, page: str, heading: str, paths: list[Path]) -> None:
        items = "".join(f"- [`{name(path)}`]({relative(f'{location(path)}.md', page)})\n" for path in paths)
        self.put(page, f"# {heading}\n\n{items}")

    def write_source(self, path: Path) -> None:
        page = f"{location(path)}.md"
        parts = [f"# `{name(path)}`"]
        # mdBook does not publish Markdown files as they are.
        if path.suffix != ".md":
            parts.append(f'<p><a href="{relative(self.copy(path), page)}" download>Download this file</a></p>')
        content = path.read_bytes()
        if len(content) <= MAX_SHOWN_BYTES and b"\0" not in content:
            text = content.decode(errors="replace").rstrip("\n")
            fence = "```" + max(re.findall("`+", text), key=len, default="")
            parts.append(f"{fence}{LANGUAGES.get(path.suffix, path.suffix[1:] or 'text')}\n{text}\n{fence}")
        self.put(page, "\n\n".join(parts) + "\n")
