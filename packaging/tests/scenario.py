"""The steps that every kind of installation must support, given a way to run `sojourn` against it."""

import json
from datetime import UTC, datetime
from typing import Protocol

from support import JOURNEY, wait_until


class Sojourn(Protocol):
    def __call__(self, *args: str, stdin: str = "") -> str: ...


def wait_until_healthy(sojourn: Sojourn) -> None:
    wait_until("the cluster is healthy", lambda: sojourn("cluster", "status"))


def wait_until_protected(sojourn: Sojourn) -> None:
    """Waits until a restore would bring back everything that has happened so far."""
    now = datetime.now(UTC)

    def is_protected() -> bool:
        up_to = json.loads(sojourn("cluster", "status", "--json"))["continuous_backup"]["protected_up_to"]
        return up_to is not None and datetime.fromisoformat(up_to) > now

    wait_until("the log has been shipped", is_protected)


def create_administrator(sojourn: Sojourn, code_file: str) -> None:
    account = ["--email=kim@example.org", "--name=Kim"]
    sojourn("user", "accept", "--code-file", code_file, *account, stdin="seven quiet harbour lamps\n")


def publish_journey(sojourn: Sojourn) -> None:
    sojourn("journey", "publish", "/dev/stdin", "--deadline=60s", stdin=JOURNEY)


def send_signal(sojourn: Sojourn, signal_type: str, customer: str) -> None:
    sojourn("signal", "send", signal_type, "--customer", f"id={customer}", "--deadline=60s")


def execution_stages(sojourn: Sojourn) -> list[str]:
    """Returns the stage of every execution."""
    listing = sojourn("execution", "list", "--journey=welcome", "--json", "--deadline=60s")
    return [json.loads(line)["stage"] for line in listing.splitlines()]
