"""Runs a shop week by week on a server whose clock is moved forward, and keeps copies of its data for year.py."""

import binascii
import http.client
import random
import re
import selectors
import shutil
import socket
import struct
import subprocess
import threading
import time
import zlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import urlsplit

from benchmark import say
from server import Server, wait_for
from truth import Event, Json

SHARDS = 4
HOUR = 3_600
DAY = 24 * HOUR
SIGNALS_PER_WEEK = 120 / 52
OPEN_PERCENT = 30
CLICKS_PER_OPEN = 0.1
SIGNALS_PER_BATCH = 500
CART_JOURNEY = """
journey: cart
entry: [{ on: shop.cart.updated }]
stages:
  - { stage: waiting, transitions: [{ to: bought, on: shop.order.placed }, { to: left, after: 2h }] }
  - { stage: bought, end: converted }
  - { stage: left, end: left }
"""
NEWSLETTER = """Subject: This week's news

Hello {{ customer.name }},

Here is [an offer](https://shop.invalid/offer) that we think you will like.

[Unsubscribe](unsubscribe:)
"""


class Clock:
    """Sets a server's time through the chaos tests' fault library, as if its machine had slept."""

    def __init__(self, folder: Path) -> None:
        library = folder / "faults.so"
        source = Path(__file__).resolve().parents[2] / "src/faults.c"
        subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", library, source, "-ldl"], check=True)

        self.control = folder / "faults"
        self.control.touch()
        self.settings = {"LD_PRELOAD": str(library), "SOJOURN_CHAOS_FAULTS": str(self.control)}
        self.ahead = 0
        self.advance(0)

    def now(self) -> int:
        return int(time.time()) + self.ahead

    def advance(self, seconds: int) -> None:
        self.ahead += seconds
        micros = self.ahead * 1_000_000
        # The uptime moves first, or the server would see a jump of the wall clock and distrust it.
        with self.control.open("r+b", buffering=0) as control:
            control.seek(8)
            control.write(struct.pack("4q", -1, 0, 0, max(micros, 0)))
            control.seek(0)
            control.write(struct.pack("q", micros))


class Inbox:
    """An SMTP relay that keeps only the emails that will be opened. One thread serves it, to leave the CPU to the server."""

    def __init__(self) -> None:
        self.listener = socket.create_server(("127.0.0.1", 0), backlog=128)
        self.received = 0
        self.to_open: list[bytes] = []
        self.week = 0
        self.settings = {
            "SOJOURN_EMAIL__RELAY": f"smtp://127.0.0.1:{self.listener.getsockname()[1]}",
            "SOJOURN_EMAIL__FROM": "news@shop.invalid",
            "SOJOURN_EMAIL__TRACKING": "true",
            "SOJOURN_EMAIL__CONNECTIONS": "64",
            "SOJOURN_LISTEN__PUBLIC_URL": "https://shop.invalid",
        }
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        selector = selectors.DefaultSelector()
        selector.register(self.listener, selectors.EVENT_READ)
        while True:
            for key, _ in selector.select():
                if key.data is None:
                    connection = self.listener.accept()[0]
                    connection.sendall(b"220 relay\r\n")
                    selector.register(connection, selectors.EVENT_READ, (connection, bytearray()))
                elif not self.receive(*key.data):
                    selector.unregister(key.fileobj)
                    key.data[0].close()

    def receive(self, connection: socket.socket, command: bytearray) -> bool:
        """Reads more of a command, and replies once it is complete. Returns whether the connection is still open."""
        try:
            data = connection.recv(65_536)
            command += data
            is_email = command.startswith(b"DATA")
            if command == b"DATA\r\n":
                connection.sendall(b"354 continue\r\n")
            elif command.endswith(b"\r\n.\r\n" if is_email else b"\r\n"):
                if is_email:
                    self.deliver(bytes(command))
                command.clear()
                connection.sendall(b"250 OK\r\n")
        except ConnectionError:
            return False
        return bool(data)

    def deliver(self, email: bytes) -> None:
        recipient = email.partition(b"\r\nTo: ")[2].partition(b"\r\n")[0]
        if zlib.crc32(recipient, self.week) % 100 < OPEN_PERCENT:
            self.to_open.append(email)
        self.received += 1


def identifiers(customer: int) -> dict[str, str]:
    return {"email": f"customer{customer}@mail.invalid"}


def signals_of_week(week: int, customers: int, now: int) -> list[Event]:
    """Page views, carts and orders of the last three days, with about 200 B of data each."""
    chance = random.Random(week)
    count = round(customers * SIGNALS_PER_WEEK)
    kinds = chance.choices(["web.page.viewed", "shop.cart.updated", "shop.order.placed"], [92, 5, 3], k=count)
    events = []
    for number, kind in enumerate(kinds):
        customer = chance.randrange(customers)
        product = chance.randrange(5_000)
        data: Json = {
            "url": f"https://shop.invalid/products/{product}",
            "title": f"Product {product} in the spring collection",
            "session": f"{chance.getrandbits(128):032x}",
            "channel": chance.choice(["search", "social", "email", "direct"]),
            "device": chance.choice(["phone", "tablet", "desktop"]),
        }
        if kind != "web.page.viewed":
            data["total"] = chance.randrange(5, 300)
        occurred = now - 3 * DAY * (count - number) // count
        events.append(Event(f"{week}-{number}", customer, kind, occurred, now, identifiers(customer), data))
    return events


def send_signals(server: Server, events: list[Event]) -> None:
    def send_half(parity: int) -> None:
        own = [event for event in events if event.person % 2 == parity]
        for start in range(0, len(own), SIGNALS_PER_BATCH):
            server.send(own[start : start + SIGNALS_PER_BATCH])

    with ThreadPoolExecutor() as pool:
        list(pool.map(send_half, range(2)))


def open_shop(server: Server, customers: int) -> None:
    template = server.folder / "news.md"
    template.write_text(NEWSLETTER)
    server.run("template", "put", "news", str(template))
    server.publish("journey", CART_JOURNEY)
    server.call("audiences/put", {"text": "audience: readers\nwhen: customer.name != null\n"})

    def sign_up(customer: int) -> Event:
        profile = {"name": f"Customer {customer}", "city": f"Town {customer % 90}", "plan": "free" if customer % 5 else "pro"}
        return Event(f"signup-{customer}", customer, "web.signup", 0, 0, identifiers(customer), {}, profile)

    send_signals(server, [sign_up(customer) for customer in range(customers)])


def open_and_click(server: Server, emails: list[bytes]) -> None:
    """Requests the emails' tracking links from the server's own port, without following redirects."""
    connection = http.client.HTTPConnection(urlsplit(server.http).netloc, timeout=60)
    for number, email in enumerate(emails):
        text = binascii.a2b_qp(email).decode(errors="replace")
        paths = re.findall(r'(/mail/o/[^"\s]+)"', text)[:1]
        if number < round(len(emails) * CLICKS_PER_OPEN):
            paths += re.findall(r'(/mail/c/[^"\s]+)"', text)[:1]
        for path in paths:
            connection.request("GET", path, headers={"User-Agent": "Mozilla/5.0"})
            response = connection.getresponse()
            response.read()
            if response.status >= 400:
                raise RuntimeError(f"a tracking link returned {response.status}")
    connection.close()


def trade_for_a_week(server: Server, clock: Clock, inbox: Inbox, week: int, customers: int) -> None:
    name = f"news-{week}"

    def broadcast() -> Json:
        return server.call("audiences/get-broadcast", {"name": name})

    clock.advance(6 * DAY)
    send_signals(server, signals_of_week(week, customers, clock.now()))

    clock.advance(DAY - HOUR)
    inbox.week = week
    inbox.received = 0
    inbox.to_open.clear()
    content = {"audience": "readers", "template": "news"}
    server.call("audiences/send-broadcast", {"name": name, "content": content, "at_most": customers, "rate": 100_000})
    wait_for("the newsletter", lambda: inbox.received >= customers, 3_600)
    wait_for("the newsletter's results", lambda: int(broadcast()["counts"]["sent"]) == customers)

    clock.advance(HOUR)
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda part: open_and_click(server, inbox.to_open[part::8]), range(8)))
    wait_for("the opens", lambda: int(broadcast()["counts"]["opened"]) == len(inbox.to_open), 60)
    wait_for("the broadcast to end", lambda: broadcast()["state"] == "BROADCAST_STATE_SENT")


def restore_copy(saved: Path, folder: Path, clock: Clock) -> None:
    """Copies saved data to a server's folder, and sets the clock to just after it was saved."""
    shutil.rmtree(folder, ignore_errors=True)
    shutil.copytree(saved, folder)
    clock.advance(int((saved / "time").read_text()) + 60 - clock.now())


def prepare(binary: Path, keep: Path, scratch: Path, clock: Clock, customers: int, ages: list[int]) -> list[Path]:
    """Returns a folder with the shop after each number of weeks, and fills those that `keep` lacks."""
    inbox = Inbox()
    # Each checkpoint stores a customer's new history as one value, so a week must have several.
    settings = clock.settings | inbox.settings | {"SOJOURN_CHECKPOINT__EVERY_SECONDS": "3"}
    server = Server(binary, scratch / "filling", SHARDS, settings)
    saved = {weeks: keep / f"{customers}-customers-{weeks}-weeks" for weeks in ages}

    for earlier, weeks in zip([0, *ages], ages, strict=False):
        if saved[weeks].exists():
            continue
        if earlier:
            restore_copy(saved[earlier], server.folder, clock)
        with server:
            if not earlier:
                open_shop(server, customers)
            for week in range(earlier + 1, weeks + 1):
                start = time.monotonic()
                trade_for_a_week(server, clock, inbox, week, customers)
                say(f"Week {week} took {time.monotonic() - start:.1f} s")
        (server.folder / "time").write_text(str(clock.now()))
        server.folder.rename(saved[weeks])
    return list(saved.values())
