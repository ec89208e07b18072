"""Measures a broadcast's review, and its rate through a relay that is 20 ms away."""

import argparse
import json
import socketserver
import tempfile
import threading
import time
from pathlib import Path

from server import Server, wait_for
from truth import Json

ROUND_TRIP_SECONDS = 0.02
SHARDS = 16


class DistantRelay(socketserver.ThreadingTCPServer):
    """Delays every reply by a round trip, and notes when it accepts each email."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Session)
        self.accepted: list[float] = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def settings(self) -> dict[str, str]:
        return {"SOJOURN_EMAIL__RELAY": f"smtp://127.0.0.1:{self.server_address[1]}", "SOJOURN_EMAIL__FROM": "news@shop.invalid"}


class Session(socketserver.StreamRequestHandler):
    server: DistantRelay

    def reply(self, line: bytes) -> None:
        time.sleep(ROUND_TRIP_SECONDS)
        self.wfile.write(line + b"\r\n")

    def handle(self) -> None:
        self.reply(b"220 relay")
        for line in self.rfile:
            if line.startswith(b"DATA"):
                self.reply(b"354 continue")
                while self.rfile.readline() not in (b".\r\n", b""):
                    pass
                self.server.accepted.append(time.monotonic())
            self.reply(b"250 OK")


def prepare_newsletter(server: Server, contacts: int) -> None:
    template = server.folder / "news.md"
    template.write_text("Subject: News\n\nHello {{ customer.name }}, see [our offers](https://shop.invalid/offers).\n")
    server.run("template", "put", "news", str(template))

    readers = server.folder / "readers.csv"
    readers.write_text("Email,Name\n" + "".join(f"reader{n}@shop.invalid,Reader {n}\n" for n in range(contacts)))
    server.run("customer", "import", str(readers), "--yes")


def emails_per_second(binary: Path, folder: Path, emails: int, settings: dict[str, str]) -> float:
    with DistantRelay() as relay, Server(binary, folder, SHARDS, relay.settings() | settings) as server:
        prepare_newsletter(server, emails)
        server.run("broadcast", "send", "news", "--everyone", "--template", "news", "--at-most", str(emails))
        wait_for("every email", lambda: len(relay.accepted) >= emails)
        return (emails - 1) / (relay.accepted[-1] - relay.accepted[0])


def review_seconds(binary: Path, folder: Path, contacts: int) -> tuple[float, float]:
    """Returns the times of the estimate and of the exact count, and checks both results."""
    with DistantRelay() as relay, Server(binary, folder, SHARDS, relay.settings()) as server:
        prepare_newsletter(server, contacts)
        request: Json = {"content": {"everyone": True, "template": "news"}, "estimate": True}
        start = time.monotonic()
        first = server.call("audiences/preview-broadcast", request)
        estimated = time.monotonic()
        exact = server.run("broadcast", "send", "news", "--everyone", "--template", "news", "--json")
        counted = time.monotonic()

    estimate = int((first.get("estimate") or first["reach"])["reached"])
    if abs(estimate - contacts) > contacts / 10 or json.loads(exact)["reached"] != contacts:
        raise RuntimeError(f"expected {contacts} recipients, but the estimate is {estimate} and the review is {exact}")
    return estimated - start, counted - estimated


def measure(binary: Path, folder: Path, contacts: int) -> list[tuple[str, float]]:
    adaptive = emails_per_second(binary, folder / "adaptive", min(contacts, 10_000), {})
    fixed = emails_per_second(binary, folder / "fixed", min(contacts, 1_000), {"SOJOURN_EMAIL__CONNECTIONS": "8"})
    estimate, exact = review_seconds(binary, folder / "review", contacts)
    return [
        ("Emails per second to a relay 20 ms away", adaptive),
        ("The same, as a multiple of the rate with `connections = 8`", adaptive / fixed),
        (f"A broadcast's review of {contacts:,} contacts: seconds to the estimate", estimate),
        ("The same, seconds for the exact count", exact),
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("--contacts", type=int, default=1_000_000)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        for label, value in measure(arguments.binary, Path(folder), arguments.contacts):
            print(f"| {label} | {value:,.2f} |")


if __name__ == "__main__":
    main()
