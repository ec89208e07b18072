"""Measures a broadcast's review, its rate through a relay that is 20 ms away, and how much it delays a password reset."""

import argparse
import json
import socketserver
import statistics
import tempfile
import threading
import time
from pathlib import Path

from server import Server, wait_for
from truth import Json

ROUND_TRIP_SECONDS = 0.02
SHARDS = 16
RESETS = 50
RESET_INTERVAL_SECONDS = 0.1


class DistantRelay(socketserver.ThreadingTCPServer):
    """Delays every reply by a round trip, and notes when it accepts each email."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, round_trip: float = ROUND_TRIP_SECONDS) -> None:
        super().__init__(("127.0.0.1", 0), Session)
        self.round_trip = round_trip
        self.accepted: list[float] = []
        self.accepted_at: dict[str, float] = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def settings(self) -> dict[str, str]:
        return {
            "SOJOURN_EMAIL__RELAY": f"smtp://127.0.0.1:{self.server_address[1]}",
            "SOJOURN_EMAIL__FROM": "news@shop.invalid",
        }


class Session(socketserver.StreamRequestHandler):
    server: DistantRelay

    def reply(self, line: bytes) -> None:
        time.sleep(self.server.round_trip)
        self.wfile.write(line + b"\r\n")

    def handle(self) -> None:
        self.reply(b"220 relay")
        recipient = ""
        for line in self.rfile:
            if line.startswith(b"RCPT"):
                recipient = line.decode().partition("<")[2].partition(">")[0]
            if line.startswith(b"DATA"):
                self.reply(b"354 continue")
                while self.rfile.readline() not in (b".\r\n", b""):
                    pass
                self.server.accepted.append(time.monotonic())
                self.server.accepted_at[recipient] = time.monotonic()
            self.reply(b"250 OK")


def prepare_newsletter(server: Server, contacts: int) -> None:
    template = server.folder / "news.md"
    template.write_text(
        "Subject: News\n\nHello {{ customer.name }}, see [our offers](https://shop.invalid/offers).\n"
    )
    server.run("template", "put", "news", str(template))

    readers = server.folder / "readers.csv"
    readers.write_text(
        "Email,Name\n"
        + "".join(f"reader{n}@shop.invalid,Reader {n}\n" for n in range(contacts))
    )
    server.run("customer", "import", str(readers), "--yes")
    waive_consent(server)


def waive_consent(server: Server) -> None:
    """Lets broadcasts reach contacts who were imported without a consent column."""
    policy = server.folder / "contact.yaml"
    policy.write_text("require_consent: none\n")
    server.run("contact", "put", str(policy))


def emails_per_second(
    binary: Path, folder: Path, emails: int, settings: dict[str, str]
) -> float:
    with (
        DistantRelay() as relay,
        Server(binary, folder, SHARDS, relay.settings() | settings) as server,
    ):
        prepare_newsletter(server, emails)
        server.run(
            "broadcast",
            "send",
            "news",
            "--everyone",
            "--template",
            "news",
            "--at-most",
            str(emails),
        )
        wait_for("every email", lambda: len(relay.accepted) >= emails)
        return (emails - 1) / (relay.accepted[-1] - relay.accepted[0])


def reset_seconds(binary: Path, folder: Path, contacts: int) -> list[float]:
    """Sends password resets during a broadcast, and returns how long each took from its call to a local relay."""
    with (
        DistantRelay(round_trip=0) as relay,
        Server(binary, folder, SHARDS, relay.settings()) as server,
    ):
        prepare_newsletter(server, contacts)
        template = folder / "reset.md"
        template.write_text(
            "Subject: Reset your password\n\n[Choose a new password]({{ vars.link }})\n"
        )
        server.run("template", "put", "reset", str(template))
        server.run(
            "broadcast",
            "send",
            "news",
            "--everyone",
            "--template",
            "news",
            "--at-most",
            str(contacts),
        )
        wait_for("the broadcast to start", lambda: relay.accepted)

        called_at: dict[str, float] = {}
        for number in range(RESETS):
            address = f"forgetful{number}@shop.invalid"
            request: Json = {
                "id": "reset",
                "customer": {
                    "name": "email",
                    "value": f"reader{number * contacts // RESETS}@shop.invalid",
                },
                "to": address,
                "template": "reset",
                "private_data": {"link": f"https://shop.invalid/reset/{number}"},
            }
            called_at[address] = time.monotonic()
            server.call("messages/send", request)
            time.sleep(RESET_INTERVAL_SECONDS)
        if len(relay.accepted) >= contacts:
            raise RuntimeError(
                "the broadcast ended before the last reset; use more contacts"
            )

        wait_for(
            "every reset",
            lambda: all(address in relay.accepted_at for address in called_at),
        )
        return [
            relay.accepted_at[address] - start for address, start in called_at.items()
        ]


def measure_resets(
    binary: Path, folder: Path, contacts: int
) -> list[tuple[str, float]]:
    seconds = reset_seconds(binary, folder / "resets", contacts)
    return [
        (
            f"A password reset during a broadcast to {contacts:,} contacts: median seconds to a local relay",
            statistics.median(seconds),
        ),
        (f"The same, the slowest of {RESETS} (the target is 1)", max(seconds)),
    ]


def review_seconds(binary: Path, folder: Path, contacts: int) -> tuple[float, float]:
    """Returns the times of the estimate and of the exact count, and checks both results."""
    with (
        DistantRelay() as relay,
        Server(binary, folder, SHARDS, relay.settings()) as server,
    ):
        prepare_newsletter(server, contacts)
        request: Json = {
            "content": {"everyone": True, "template": "news"},
            "estimate": True,
        }
        start = time.monotonic()
        first = server.call("audiences/preview-broadcast", request)
        estimated = time.monotonic()
        exact = server.run(
            "broadcast", "send", "news", "--everyone", "--template", "news", "--json"
        )
        counted = time.monotonic()

    estimate = int((first.get("estimate") or first["reach"])["reached"])
    if (
        abs(estimate - contacts) > contacts / 10
        or json.loads(exact)["reached"] != contacts
    ):
        raise RuntimeError(
            f"expected {contacts} recipients, but the estimate is {estimate} and the review is {exact}"
        )
    return estimated - start, counted - estimated


def measure(binary: Path, folder: Path, contacts: int) -> list[tuple[str, float]]:
    adaptive = emails_per_second(binary, folder / "adaptive", min(contacts, 10_000), {})
    fixed = emails_per_second(
        binary,
        folder / "fixed",
        min(contacts, 1_000),
        {"SOJOURN_EMAIL__CONNECTIONS": "8"},
    )
    estimate, exact = review_seconds(binary, folder / "review", contacts)
    return [
        ("Emails per second to a relay 20 ms away", adaptive),
        (
            "The same, as a multiple of the rate with `connections = 8`",
            adaptive / fixed,
        ),
        (
            f"A broadcast's review of {contacts:,} contacts: seconds to the estimate",
            estimate,
        ),
        ("The same, seconds for the exact count", exact),
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("--contacts", type=int, default=1_000_000)
    parser.add_argument(
        "--resets", action="store_true", help="measure only the password resets"
    )
    arguments = parser.parse_args()
    parts = [measure_resets] if arguments.resets else [measure, measure_resets]
    with tempfile.TemporaryDirectory() as folder:
        for part in parts:
            for label, value in part(
                arguments.binary, Path(folder), arguments.contacts
            ):
                print(f"| {label} | {value:,.2f} |")


if __name__ == "__main__":
    main()
