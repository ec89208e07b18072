"""Runs docs/site/build on a small manual, beside the real protos and the server's tables."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from pages import ROOT

MANUAL = {
    "docs/SUMMARY.md": "# All pages\n\n[Overview](README.md)\n\n- [Access](admin/access.md)\n"
    "- [Permissions](reference/permissions.md)\n"
    "- [API](reference/api-reference.md)\n- [API guide](reference/api.md)\n- [Workspaces](admin/workspaces.md)\n",
    "docs/README.md": "# Overview\n\n[Example](../examples/a.yaml), [access](admin/access.md#permissions), "
    "`[code](gone.md)`, --flag\n",
    "docs/admin/access.md": "# Access\n\n## Permissions\n\n## Who made a change\n",
    "docs/reference/api.md": "# API guide\n\n## Paging\n",
    "docs/reference/permissions.md": "# Permissions\n",
    "docs/admin/workspaces.md": "# Workspaces\n",
    "docs/reference/api-reference.md": "# API reference\n",
    "examples/a.yaml": "journey: welcome\n",
}


class Build(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.site = self.root / "site"
        for name in [".ci", "console", "engine", "node", "proto"]:
            (self.root / name).symlink_to(ROOT / name)
        shutil.copytree(ROOT / "docs/site", self.root / "docs/site", ignore=shutil.ignore_patterns("*.md"))

    def build(self, files: dict[str, str]) -> subprocess.CompletedProcess[str]:
        for name, text in (MANUAL | files).items():
            (self.root / name).parent.mkdir(exist_ok=True)
            (self.root / name).write_text(text)
        # Reuse the tools that the real site's build has installed.
        environment = {"CARGO_TARGET_DIR": str(ROOT / "target")} | dict(os.environ)
        command = [str(self.root / "docs/site/build"), "--output", str(self.site)]
        return subprocess.run(command, env=environment, capture_output=True, text=True)

    def test_the_site_has_linked_files_and_the_public_api(self) -> None:
        result = self.build({})
        self.assertEqual(result.returncode, 0, result.stderr)
        index = (self.site / "index.html").read_text()
        for text in ['href="repository/examples/a.yaml.html"', "<code>[code](gone.md)</code>", "--flag"]:
            self.assertIn(text, index)
        self.assertIn("journey: welcome", (self.site / "repository/examples/a.yaml.html").read_text())
        self.assertIn('href="admin/access.html#permissions"', index)

        signals = (self.site / "api/signals.html").read_text()
        for text in ["POST /api/v1/signals/send-batch", "signals.send", "<strong>Required.</strong>", "#sojourn.v1.Receipt"]:
            self.assertIn(text, signals)
        self.assertNotIn("/api/v1/signals/stream", signals)
        self.assertNotIn("GetNodeState", (self.site / "api/access.html").read_text())

    def test_llms_txt_links_to_the_markdown_of_the_users_manual_only(self) -> None:
        sidebar = MANUAL["docs/SUMMARY.md"] + "\n# Guides\n\n- [Carts](carts.md)\n\n---\n\n# Develop\n\n- [Tests](tests.md)\n"
        result = self.build({"docs/SUMMARY.md": sidebar, "docs/carts.md": "# Carts\n", "docs/tests.md": "# Tests\n"})
        self.assertEqual(result.returncode, 0, result.stderr)

        index = (self.site / "llms.txt").read_text()
        self.assertTrue(index.startswith("# Sojourn\n\n> "), index)
        self.assertTrue(index.endswith("\n## Guides\n\n- [Carts](carts.md)\n"), index)
        for page in ["index.md", "admin/access.md", "api/signals.md", "carts.md"]:
            self.assertIn(f"]({page})", index)
            self.assertTrue((self.site / page).read_text().startswith("# "), page)

    def test_every_kind_of_problem_fails_the_build(self) -> None:
        links = "[a](gone.md) [b](../README.md#gone) [c](#absent) ![d](https://example.org/d.png)\n"
        page = "docs/admin/access.md"
        result = self.build({page: MANUAL[page] + links, "docs/unlisted.md": "# Unlisted\n"})
        expected = [
            "docs/unlisted.md: missing from the sidebar; add it to docs/SUMMARY.md",
            "docs/admin/access.md: broken link: gone.md",
            "docs/admin/access.md: broken anchor: ../index.md#gone",
            "docs/admin/access.md: broken anchor: #absent",
            "docs/admin/access.md: loads https://example.org/d.png from another host",
        ]
        self.assertEqual((result.returncode, result.stderr.splitlines()), (1, expected))
        self.assertFalse(self.site.exists())

    def test_only_a_task_page_above_1500_words_is_too_long(self) -> None:
        lengths = {"docs/admin/access.md": 1500, "docs/admin/workspaces.md": 1501, "docs/reference/api.md": 1501}
        pages = {page: MANUAL[page] + "word " * (words - len(MANUAL[page].split())) for page, words in lengths.items()}
        result = self.build(pages)
        expected = ["docs/admin/workspaces.md: 1501 words exceed the limit of 1500; move detailed rules to docs/reference"]
        self.assertEqual((result.returncode, result.stderr.splitlines()), (1, expected))

    def test_a_directory_with_other_files_is_not_replaced(self) -> None:
        self.assertEqual(self.build({"site/notes.txt": "mine"}).returncode, 1)
        self.assertEqual((self.site / "notes.txt").read_text(), "mine")
