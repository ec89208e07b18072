"""Times a small audience's list and a designed email's exact review in a large workspace. Needs Linux.

See docs/reference/benchmarks.md.
"""

import argparse
import json
import re
import shutil
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from benchmark import ROUNDS, SHARDS, Meter, say
from sending import DistantRelay, waive_consent
from server import OPENER, Server, wait_for

MEMBERS = 20
AUDIENCE = "key_accounts"
TEMPLATE = "newsletter"
PRODUCTS = 8
# Every tenth contact has no name, so the review must exclude them.
NAMELESS_INTERVAL = 10
PUBLIC_URL = {"SOJOURN_LISTEN__PUBLIC_URL": "https://links.shop.invalid"}

FIRST_LIST = f"Listing {MEMBERS} members, first time"
LIST = f"Listing {MEMBERS} members, median of {ROUNDS} more"
REVIEW = "The exact review of a designed email"

PRODUCT = """
      <mj-column>
        <mj-image src="https://shop.invalid/pictures/{number}.jpg" alt="Tea {number}" />
        <mj-text><h2>Tea {number}</h2><p>Picked in spring, with notes of honey and apricot.</p></mj-text>
        <mj-button href="https://shop.invalid/teas/{number}">See tea {number}</mj-button>
      </mj-column>"""
NEWSLETTER = """Subject: This month's teas

<mjml>
  <mj-body background-color="#f4f1ea">
    <mj-section>
      <mj-column>
        <mj-image src="https://shop.invalid/pictures/logo.png" alt="The tea shop" width="160px" />
        <mj-text><h1>This month's teas</h1><p>Hello {{ customer.name }}, the new harvest has arrived.</p></mj-text>
      </mj-column>
    </mj-section>
    PRODUCT_ROWS
    <mj-section>
      <mj-column>
        <mj-divider border-width="1px" />
        <mj-text align="center">Free delivery from €40. <a href="https://shop.invalid/teas">See all teas</a></mj-text>
      </mj-column>
    </mj-section>
  </mj-body>
</mjml>
"""


@dataclass(frozen=True)
class Timing:
    seconds: float
    cpu_seconds: float


def address(number: int) -> str:
    return f"reader{number}@shop.invalid"


def member_numbers(contacts: int) -> set[int]:
    return {index * contacts // MEMBERS for index in range(MEMBERS)}


def import_contacts(server: Server, contacts: int) -> None:
    members = member_numbers(contacts)
    file = server.folder / "contacts.csv"
    with file.open("w") as out:
        out.write("Email,Name,Plan\n")
        for number in range(contacts):
            name = f"Reader {number}" if number % NAMELESS_INTERVAL else ""
            plan = "enterprise" if number in members else "free"
            out.write(f"{address(number)},{name},{plan}\n")
    server.run("customer", "import", str(file), "--yes")
    waive_consent(server)


def put_newsletter(server: Server) -> None:
    columns = [PRODUCT.format(number=number) for number in range(PRODUCTS)]
    rows = [f"<mj-section>{columns[first]}{columns[first + 1]}</mj-section>" for first in range(0, PRODUCTS, 2)]
    file = server.folder / "newsletter.mjml"
    file.write_text(NEWSLETTER.replace("PRODUCT_ROWS", "\n".join(rows)), encoding="utf-8")
    server.run("template", "put", TEMPLATE, str(file))


def put_audience(server: Server) -> None:
    file = server.folder / "audience.yaml"
    file.write_text(f'audience: {AUDIENCE}\nwhen: customer.plan == "enterprise"\n')
    server.run("audience", "put", str(file), "--wait")


def prepare_workspace(server: Server, contacts: int) -> None:
    with server:
        put_newsletter(server)
        say(f"importing {contacts:,} contacts with {server.binary.name}")
        import_contacts(server, contacts)
        say("computing the audience")
        put_audience(server)
    if server.process.returncode:
        raise RuntimeError(f"the server exited with code {server.process.returncode} after the import")


def has_indexes(server: Server) -> bool:
    with OPENER.open(f"{server.http}/metrics", timeout=60) as response:
        metrics = response.read().decode()
    counts = re.findall(r"^sojourn_shards_indexed\b\S* (\S+)", metrics, re.MULTILINE)
    return sum(map(float, counts)) >= SHARDS


def check_members(server: Server, contacts: int) -> None:
    """Reads every page, because a page can be empty without being the last."""
    found: list[str] = []
    token = ""
    while True:
        page = server.call("audiences/list-members?timeout=60", {"name": AUDIENCE, "page_token": token})
        found += [member["identifiers"][0]["value"] for member in page["members"]]
        token = page["next_page_token"]
        if not token:
            break
    expected = sorted(map(address, member_numbers(contacts)))
    if sorted(found) != expected:
        raise RuntimeError(f"expected the members {expected}, but the list has {sorted(found)}")


def check_review(server: Server, contacts: int) -> None:
    """Uses the CLI, which continues a count that outlasts a request. Without `--at-most`, nothing is sent."""
    output = server.run("broadcast", "send", "news", "--everyone", "--template", TEMPLATE, "--json")
    review = json.loads(output)
    excluded = {reason["code"]: reason["count"] for reason in review["excluded"]}
    found = (review["members"], review["reached"], excluded)
    nameless = len(range(0, contacts, NAMELESS_INTERVAL))
    expected = (contacts, contacts - nameless, {"missing_value": nameless})
    if found != expected:
        raise RuntimeError(f"expected the members, recipients and exclusions {expected}, but the review has {found}")


def measure(server: Server, contacts: int, quiet: float) -> dict[str, Timing]:
    say(f"waiting until {server.binary.name} is idle")
    wait_for("the indexes to be built", lambda: has_indexes(server))
    meter = Meter(server, quiet)
    timings: dict[str, Timing] = {}

    def record(name: str, check: Callable[[Server, int], None], rounds: int) -> None:
        seconds: list[float] = []
        cpu_seconds: list[float] = []
        for _ in range(rounds):
            cpu_before = meter.cpu()
            start = time.monotonic()
            check(server, contacts)
            seconds.append(time.monotonic() - start)
            cpu_seconds.append(meter.cpu() - cpu_before)
        timing = Timing(median(seconds), median(cpu_seconds))
        timings[name] = timing
        print(f"{server.binary.name}: {name}: {timing.seconds:.3f} s, {timing.cpu_seconds:.3f} s of CPU", flush=True)

    record(FIRST_LIST, check_members, 1)
    record(LIST, check_members, ROUNDS)
    record(REVIEW, check_review, 1)
    return timings


def print_ratios(new: dict[str, Timing], old: dict[str, Timing]) -> None:
    print("\n| New to old | Time | CPU |")
    print("| --- | --- | --- |")
    for name, timing in new.items():
        time_ratio = timing.seconds / old[name].seconds
        cpu_ratio = timing.cpu_seconds / old[name].cpu_seconds
        print(f"| {name} | {time_ratio:.3f} | {cpu_ratio:.3f} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("--against", type=Path, metavar="OLD", help="an older build, which also imports the contacts")
    parser.add_argument("--contacts", type=int, default=1_000_000)
    parser.add_argument("--quiet", type=float, default=10, help="seconds without work after which a server counts as idle")
    args = parser.parse_args()
    if args.contacts < MEMBERS:
        parser.error(f"--contacts must be at least {MEMBERS}, the size of the audience")
    binaries = [args.binary, args.against] if args.against else [args.binary]

    results = []
    with tempfile.TemporaryDirectory() as temporary, DistantRelay() as relay:
        settings = relay.settings() | PUBLIC_URL
        original = Path(temporary, "original")
        copy = Path(temporary, "copy")
        prepare_workspace(Server(binaries[-1], original, SHARDS, settings), args.contacts)
        for binary in binaries:
            shutil.copytree(original / "data", copy / "data")
            with Server(binary, copy, SHARDS, settings) as server:
                results.append(measure(server, args.contacts, args.quiet))
            shutil.rmtree(copy)
    if args.against:
        print_ratios(*results)


if __name__ == "__main__":
    main()
