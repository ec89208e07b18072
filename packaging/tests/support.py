"""Runs programs and waits for conditions in the packaging tests."""

import os
import re
import shlex
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")

REPOSITORY = Path(__file__).resolve().parents[2]
BINARY = Path(os.environ["SOJOURN_BIN"])
JOURNEY = """\
journey: welcome
zone: Europe/Berlin
entry: [{ on: web.signup }]
stages: [{ stage: new, transitions: [{ to: done, on: web.paid }] }, { stage: done, end: paid }]
"""


class CommandFailed(AssertionError):
    """A program exited with an error. The message includes its output."""


def run(*args: str | Path, stdin: str = "", env: Mapping[str, str] | None = None, cwd: Path | None = None) -> str:
    """Runs a program and returns its standard output. `env` adds to the environment."""
    environment = {**os.environ, **(env or {})}
    result = subprocess.run(args, input=stdin, env=environment, cwd=cwd, capture_output=True, text=True, timeout=900)
    if result.returncode != 0:
        command = shlex.join(map(str, args))
        raise CommandFailed(f"{command} exited with code {result.returncode}\n{result.stdout}{result.stderr}")
    return result.stdout


def manual_commands(page: str, heading: str) -> list[str]:
    """Returns the shell commands in one section of a page of the manual."""
    text = (REPOSITORY / "docs" / page).read_text().replace("\\\n", "")
    section = text.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"^ *\$ (.*)$", section, re.MULTILINE)


def wait_until(what: str, check: Callable[[], T | None], seconds: float = 180) -> T:
    """Returns the first true result of `check`, and retries after failed commands and connections."""
    deadline = time.monotonic() + seconds
    last_error = None
    while time.monotonic() < deadline:
        try:
            if result := check():
                return result
        except (CommandFailed, OSError) as error:
            last_error = error
        time.sleep(0.5)
    raise AssertionError(f"timed out waiting until {what}") from last_error


@contextmanager
def background(*args: str | Path, log: Path, env: Mapping[str, str] | None = None) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a program until the block ends, and appends its output to `log`."""
    environment = {**os.environ, **(env or {})}
    with log.open("ab") as output:
        process = subprocess.Popen(args, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    try:
        yield process
    finally:
        process.terminate()
        try:
            process.wait(timeout=150)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
