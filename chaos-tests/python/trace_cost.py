"""Measures how much tracing adds to the CPU time of a signal in a batch, where little else dilutes it.

A machine's speed drifts by more than the differences of interest. Each configuration therefore has its own node, all on one core,
and they process the same batches in turns of a few milliseconds. Every round starts new nodes, so the rounds are independent.
Two nodes have the same configuration, and their difference shows the method's own error.
"""

import argparse
import contextlib
import ctypes
import json
import math
import os
import random
import re
import statistics
import subprocess
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

# Proxies and the caller's own settings must not redirect anything.
ENVIRONMENT = {k: v for k, v in os.environ.items() if not re.match(r"(?i)SOJOURN|OTEL|.*_proxy$", k)}
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
NODE_CORE = min(os.sched_getaffinity(0))
CUSTOMERS = 2_000
BATCH_SIZE = 200
WARM_UP_BATCHES = CUSTOMERS // BATCH_SIZE
JOURNEY = """
journey: toggle
entry: [{ on: bench.tick }]
stages:
  - { stage: even, transitions: [{ to: odd, on: bench.tick }] }
  - { stage: odd, transitions: [{ to: even, on: bench.tick }, { to: done, on: bench.done }] }
  - { stage: done, end: done }
"""


@dataclass
class Configuration:
    name: str
    binary: Path
    variables: dict[str, str] = field(default_factory=dict)
    microseconds_by_round: list[float] = field(default_factory=list)


class DiscardingCollector(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        self.send_response_only(200)
        self.send_header("content-length", "0")
        self.end_headers()


def wait_for(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"gave up waiting for {what}")
        time.sleep(0.1)


def encode_field(number: int, value: bytes) -> bytes:
    """Encodes a protobuf string or message of less than 16 KiB."""
    high, low = divmod(len(value), 128)
    length = [low | 128, high] if high else [low]
    return bytes([number << 3 | 2, *length]) + value


def plain_data() -> bytes:
    return json.dumps({"text": "x" * 188}).encode()


def encode_batch(batch: int, make_data: Callable[[], bytes] = plain_data) -> bytes:
    """Encodes a SendBatchRequest for gRPC-Web. Converting JSON would add to the node's CPU time."""
    request = b""
    for number in range(batch * BATCH_SIZE, (batch + 1) * BATCH_SIZE):
        customer = encode_field(1, b"id") + encode_field(2, b"c%d" % (number % CUSTOMERS))
        signal = {1: b"%d" % number, 2: b"shop", 3: b"bench.tick", 5: customer, 6: make_data()}
        request += encode_field(2, b"".join(encode_field(*pair) for pair in signal.items()))
    return b"\0" + len(request).to_bytes(4) + request


class Node:
    """A node that runs until `cleanup` closes."""

    def __init__(self, configuration: Configuration, cleanup: contextlib.ExitStack) -> None:
        self.configuration = configuration
        self.folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))

        command = ["taskset", "-c", str(NODE_CORE), str(configuration.binary), "dev", "--data", "data", "--shards", "4"]
        command += [word for flag in ("--listen", "--http", "--peer") for word in (flag, "127.0.0.1:0")]
        variables = ENVIRONMENT | configuration.variables
        with (self.folder / "log").open("wb") as log:
            process = cleanup.enter_context(subprocess.Popen(command, cwd=self.folder, env=variables, stdout=log, stderr=log))
        cleanup.callback(process.kill)
        self.pid = process.pid

        wait_for("a node to start", self.logged_addresses)
        grpc, self.http = self.logged_addresses()[0]
        (self.folder / "journey.yaml").write_text(JOURNEY)
        publish = [str(configuration.binary), "--server", f"http://{grpc}", "journey", "publish", "journey.yaml"]
        subprocess.run(publish, cwd=self.folder, env=ENVIRONMENT, capture_output=True, check=True)

    def logged_addresses(self) -> list[tuple[str, str]]:
        return re.findall(r"gRPC on ([\d.]+:\d+), HTTP on ([\d.]+:\d+)", (self.folder / "log").read_text())

    def send(self, batch: bytes) -> None:
        headers = {"content-type": "application/grpc-web+proto"}
        request = urllib.request.Request(f"http://{self.http}/sojourn.v1.Signals/SendBatch", batch, headers)
        with OPENER.open(request, timeout=60) as response:
            response.read()

    def metric(self, prefix: str) -> float:
        with OPENER.open(f"http://{self.http}/metrics", timeout=60) as response:
            lines = response.read().decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(prefix))

    def cpu_seconds(self) -> float:
        """Reads the CPU clock of all the node's threads, because /proc rounds to 10 ms."""
        clock = ctypes.c_int()
        if ctypes.CDLL(None).clock_getcpuclockid(self.pid, ctypes.byref(clock)):
            raise RuntimeError("a node has stopped")
        return time.clock_gettime(clock.value)

    def check_spans_were_exported(self) -> None:
        """A node that lost its spans would seem cheaper than it is."""
        exported, failed, dropped = (
            self.metric(f'sojourn_trace_spans_total{{outcome="{outcome}"}}') for outcome in ("exported", "failed", "dropped")
        )
        if failed or dropped or not exported:
            raise RuntimeError(f"{exported:.0f} spans were exported, {failed:.0f} failed and {dropped:.0f} were dropped")


def measure_round(configurations: list[Configuration], batches: list[bytes], order: random.Random) -> None:
    with contextlib.ExitStack() as cleanup:
        nodes = [Node(configuration, cleanup) for configuration in order.sample(configurations, len(configurations))]

        def send_in_turns(batches: list[bytes]) -> list[float]:
            for batch in batches:
                for node in order.sample(nodes, len(nodes)):
                    node.send(batch)
            return [node.cpu_seconds() for node in nodes]

        starts = send_in_turns(batches[:WARM_UP_BATCHES])
        ends = send_in_turns(batches[WARM_UP_BATCHES:])

        signals = (len(batches) - WARM_UP_BATCHES) * BATCH_SIZE
        for node, start, end in zip(nodes, starts, ends, strict=True):
            node.configuration.microseconds_by_round.append((end - start) * 1e6 / signals)
            if node.metric('sojourn_receipts_total{fate="moved"}') != signals:
                raise RuntimeError("some signals did not move their execution")
            if node.configuration.variables:
                node.check_spans_were_exported()


def print_table(configurations: list[Configuration]) -> None:
    print("| Configuration | CPU per signal | Change from the first row | Two standard errors |\n| --- | --- | --- | --- |")
    for configuration in configurations:
        costs = configuration.microseconds_by_round
        pairs = zip(costs, configurations[0].microseconds_by_round, strict=True)
        log_ratios = [math.log(cost / first) for cost, first in pairs]
        change = math.expm1(statistics.mean(log_ratios))
        error = 2 * statistics.stdev(log_ratios) / math.sqrt(len(log_ratios))
        print(f"| {configuration.name} | {statistics.geometric_mean(costs):.1f} µs | {change:+.1%} | {error:.1%} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="a release build of sojourn")
    parser.add_argument("--against", type=Path, help="another build, which becomes the first row")
    parser.add_argument("--ratio", type=float, default=0.01, help="the share of signals to sample; 0 leaves out that row")
    parser.add_argument("--rounds", type=int, default=20, help="four times as many halve the error")
    parser.add_argument("--signals", type=int, default=40_000, help="signals per node and round")
    args = parser.parse_args()
    if args.rounds < 2:
        parser.error("estimating the error takes at least two rounds")

    collector = ThreadingHTTPServer(("127.0.0.1", 0), DiscardingCollector)
    threading.Thread(target=collector.serve_forever, daemon=True).start()
    sampling = {
        "OTEL_EXPORTER_OTLP_ENDPOINT": f"http://127.0.0.1:{collector.server_port}",
        "OTEL_TRACES_SAMPLER": "parentbased_traceidratio",
        "OTEL_TRACES_SAMPLER_ARG": str(args.ratio),
    }

    binary = args.binary.resolve()
    configurations = [Configuration("Tracing off", binary), Configuration("Tracing off, again", binary)]
    if args.against:
        configurations.insert(0, Configuration("The other build", args.against.resolve()))
    if args.ratio:
        configurations.append(Configuration(f"Sampling {args.ratio * 100:g}%", binary, sampling))

    batches = [encode_batch(number) for number in range(WARM_UP_BATCHES + args.signals // BATCH_SIZE)]
    order = random.Random(1)
    for _ in range(args.rounds):
        measure_round(configurations, batches, order)
    print_table(configurations)


if __name__ == "__main__":
    main()
