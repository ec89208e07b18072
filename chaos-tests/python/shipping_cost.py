"""Measures how much continuous backup adds to the CPU time of a signal in a batch, and how many bytes it ships.

The method is that of trace_cost.py: the nodes share one core, and process the same batches in turns. All of them make encrypted
scheduled backups. The time includes the wait until the last signal has been shipped.
"""

import argparse
import contextlib
import json
import random
import subprocess
import tempfile
import time
from pathlib import Path

from trace_cost import BATCH_SIZE, WARM_UP_BATCHES, Configuration, Node, encode_batch, print_table, wait_for

TARGET_RATIO = 1.05


def event_data(words: random.Random) -> bytes:
    """200 bytes that compress about as well as real events. One repeated letter would flatter the result."""
    product = words.randrange(500)
    data = {
        "url": f"https://shop.example/products/{product}?ref={words.randbytes(4).hex()}",
        "session": words.randbytes(16).hex(),
        "price": product * 7 % 100,
        "browser": "Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/140.0",
    }
    return json.dumps(data).encode()


def ships(node: Node) -> bool:
    return node.configuration.variables["SOJOURN_BACKUP__CONTINUOUS"] == "true"


def send_and_ship(nodes: list[Node], batches: list[bytes], order: random.Random) -> list[tuple[float, float]]:
    """Returns each node's CPU seconds and shipped bytes, once everything has been shipped."""
    for batch in batches:
        for node in order.sample(nodes, len(nodes)):
            node.send(batch)

    sent_at = time.time()
    shipping = next(filter(ships, nodes))
    while shipping.metric("sojourn_protected_up_to_timestamp_seconds") < sent_at:
        if time.time() > sent_at + 120:
            raise TimeoutError("gave up waiting for the log to be shipped")
        # A scrape costs CPU time too.
        for node in nodes:
            if node is not shipping:
                node.metric("sojourn_")
        time.sleep(1)
    return [(node.cpu_seconds(), node.metric("sojourn_shipped_bytes_total")) for node in nodes]


def measure_round(configurations: list[Configuration], batches: list[bytes], order: random.Random) -> float:
    """Adds a round to each configuration, and returns the bytes shipped per signal."""
    with contextlib.ExitStack() as cleanup:
        nodes = [Node(configuration, cleanup) for configuration in order.sample(configurations, len(configurations))]
        wait_for("the first backups", lambda: all(node.metric("sojourn_last_backup_timestamp_seconds") for node in nodes))

        starts = send_and_ship(nodes, batches[:WARM_UP_BATCHES], order)
        ends = send_and_ship(nodes, batches[WARM_UP_BATCHES:], order)

        signals = (len(batches) - WARM_UP_BATCHES) * BATCH_SIZE
        shipped = 0.0
        for node, (start_cpu, start_bytes), (end_cpu, end_bytes) in zip(nodes, starts, ends, strict=True):
            node.configuration.microseconds_by_round.append((end_cpu - start_cpu) * 1e6 / signals)
            shipped += end_bytes - start_bytes
            if node.metric('sojourn_receipts_total{fate="moved"}') != signals:
                raise RuntimeError("some signals did not move their execution")
            if ships(node) != (end_bytes > start_bytes):
                raise RuntimeError(f"{node.configuration.name} shipped {end_bytes - start_bytes:.0f} bytes")
        return shipped / signals


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="a release build of sojourn")
    parser.add_argument("--rounds", type=int, default=10, help="four times as many halve the error")
    parser.add_argument("--signals", type=int, default=40_000, help="signals per node and round")
    args = parser.parse_args()
    if args.rounds < 2:
        parser.error("estimating the error takes at least two rounds")

    binary = args.binary.resolve()
    words = random.Random(1)
    batches = [encode_batch(number, lambda: event_data(words)) for number in range(WARM_UP_BATCHES + args.signals // BATCH_SIZE)]

    with tempfile.TemporaryDirectory() as folder:
        key_file = f"{folder}/backup.key"
        subprocess.run([binary, "backup", "keygen", key_file], capture_output=True, check=True)
        backups = {"SOJOURN_BACKUP__TO": "backups", "SOJOURN_BACKUP__KEY_FILE": key_file}
        configurations = [
            Configuration("Daily backups", binary, backups | {"SOJOURN_BACKUP__CONTINUOUS": "false"}),
            Configuration("Continuous backup", binary, backups | {"SOJOURN_BACKUP__CONTINUOUS": "true"}),
        ]
        order = random.Random(1)
        sizes = [measure_round(configurations, batches, order) for _ in range(args.rounds)]

    print_table(configurations)
    daily, continuous = (sum(configuration.microseconds_by_round) for configuration in configurations)
    ratio = continuous / daily
    verdict = "met" if ratio <= TARGET_RATIO else "missed"
    print(f"\nRatio: {ratio:.3f} (at most {TARGET_RATIO}, {verdict}). Shipped per signal: {sum(sizes) / len(sizes):.0f} B.")


if __name__ == "__main__":
    main()
