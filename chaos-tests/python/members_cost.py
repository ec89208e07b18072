"""Measures the CPU time of emailing an account's ten members, among few memberships and among many.

The method is that of trace_cost.py: the nodes share one core, and take turns. The time runs from the accounts'
signals until the last email is in the node's inbox.
"""

import argparse
import contextlib
import json
import random
import statistics
import subprocess
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

from trace_cost import ENVIRONMENT, OPENER, Configuration, Node, wait_for

TARGET_RATIO = 1.5
MEMBERS_PER_ACCOUNT = 10
FEW_MEMBERSHIPS = 1_000
ACCOUNTS_PER_ROUND = 50
BATCH_SIZE = 200
JOURNEY = """
journey: notice
entry: [{ on: bench.notice }]
stages:
  - stage: told
    end: told
    enter:
      - email: { to: { members: all }, subject: "News for {{ account.id }}", text: "Hi {{ customer.name }}" }
"""

Signal = dict[str, object]


def call(node: Node, method: str, request: dict[str, object]) -> dict[str, object]:
    url = f"http://{node.http}/api/v1/{method}"
    headers = {"content-type": "application/json"}
    with OPENER.open(urllib.request.Request(url, json.dumps(request).encode(), headers), timeout=120) as response:
        answer: dict[str, object] = json.load(response)
    return answer


def send_all(node: Node, signals: list[Signal]) -> None:
    """Repeats a batch until none of its signals is turned away. The node drops the duplicates."""

    def is_accepted() -> bool:
        results = call(node, "signals/send-batch", {"signals": signals})["results"]
        return isinstance(results, list) and all("receipt" in result for result in results)

    wait_for("a batch to be accepted", is_accepted)


def joining_batches(memberships: int) -> Iterator[list[Signal]]:
    for first in range(0, memberships, BATCH_SIZE):
        yield [
            {
                "id": "joined",
                "source": "bench",
                "type": "bench.joined",
                "identifiers": [{"name": "email", "value": f"person{number}@example.org"}],
                "attributes": {"name": f"Person {number}"},
                "member_of": [{"account_id": f"account{number // MEMBERS_PER_ACCOUNT}", "role": "admin"}],
            }
            for number in range(first, min(first + BATCH_SIZE, memberships))
        ]


def account_key(number: int) -> dict[str, str]:
    return {"name": "account_id", "value": f"account{number}"}


def wait_until_idle(node: Node) -> None:
    """Waits for the notices to accounts and the checkpoints, which would be charged to the first rounds."""
    while True:
        before = node.cpu_seconds()
        time.sleep(2)
        if node.cpu_seconds() - before < 0.1:
            return


def prepare(node: Node, memberships: int) -> None:
    (node.folder / "notice.yaml").write_text(JOURNEY)
    server = f"http://{node.logged_addresses()[0][0]}"
    publish = [str(node.configuration.binary), "--server", server, "journey", "publish", "notice.yaml"]
    subprocess.run(publish, cwd=node.folder, env=ENVIRONMENT, capture_output=True, check=True)

    for batch in joining_batches(memberships):
        send_all(node, batch)
    wait_until_idle(node)

    last = call(node, "customers/get", {"customer": account_key(memberships // MEMBERS_PER_ACCOUNT - 1)})
    if last.get("member_count") != MEMBERS_PER_ACCOUNT:
        raise RuntimeError(f"the last account does not have its members: {last}")


def milliseconds_per_account(node: Node, accounts: list[int], round_number: int) -> float:
    expected = node.metric("sojourn_email_sent_total") + len(accounts) * MEMBERS_PER_ACCOUNT
    signals: list[Signal] = [
        {"id": f"notice-{round_number}", "source": "bench", "type": "bench.notice", "identifiers": [account_key(number)]}
        for number in accounts
    ]

    def is_finished() -> bool:
        # A scrape costs CPU time too, so keep them rare.
        time.sleep(0.5)
        return node.metric("sojourn_email_sent_total") >= expected

    start = node.cpu_seconds()
    send_all(node, signals)
    wait_for("the emails", is_finished)
    return (node.cpu_seconds() - start) * 1_000 / len(accounts)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="a build of sojourn")
    parser.add_argument("--memberships", type=int, default=100_000, help="in the larger workspace")
    parser.add_argument("--rounds", type=int, default=5)
    args = parser.parse_args()

    sizes = [FEW_MEMBERSHIPS, args.memberships]
    costs: list[list[float]] = [[], []]
    choice = random.Random(1)
    with contextlib.ExitStack() as cleanup:
        nodes = [Node(Configuration(f"{size:,} memberships", args.binary.resolve()), cleanup) for size in sizes]
        for node, size in zip(nodes, sizes, strict=True):
            prepare(node, size)

        # The first round only warms up.
        for round_number in range(args.rounds + 1):
            for index in choice.sample(range(len(nodes)), len(nodes)):
                accounts = choice.sample(range(sizes[index] // MEMBERS_PER_ACCOUNT), ACCOUNTS_PER_ROUND)
                cost = milliseconds_per_account(nodes[index], accounts, round_number)
                if round_number > 0:
                    costs[index].append(cost)

    print("| Memberships | Median CPU per account | Range |\n| --- | --- | --- |")
    for size, rounds in zip(sizes, costs, strict=True):
        print(f"| {size:,} | {statistics.median(rounds):.1f} ms | {min(rounds):.1f} to {max(rounds):.1f} ms |")

    ratio = statistics.median(costs[1]) / statistics.median(costs[0])
    print(f"\nRatio: {ratio:.2f} (target: at most {TARGET_RATIO})")
    if ratio > TARGET_RATIO:
        raise SystemExit(1)


if __name__ == "__main__":
    main()
