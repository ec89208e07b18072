"""The cluster that .ci/sdk starts, and a scripted server for the failures that a cluster does not produce on demand."""

import json
import os
import socket
import ssl
import threading
import time
import unittest
from collections.abc import Callable
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, TypeVar
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

from sojourn import Customer, Sojourn

T = TypeVar("T")

URLS = os.environ["SOJOURN_URL"].split(",")
PATIENCE = 60


def until(probe: Callable[[], T | None]) -> T:
    deadline = time.monotonic() + PATIENCE
    while not (found := probe()):
        assert time.monotonic() < deadline, "the condition never became true"
        time.sleep(0.05)
    return found


def closed_port() -> str:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        return f"http://127.0.0.1:{listener.getsockname()[1]}"


@dataclass
class Received:
    path: str
    headers: dict[str, str]
    body: bytes
    at: float

    @property
    def ids(self) -> list[str]:
        return [signal["id"] for signal in json.loads(self.body)["signals"]]


Reply = tuple[int, dict[str, str], Any]
"""A status, headers and a JSON body. A script returns `None` instead to close the connection."""


def forward(request: Received) -> Reply:
    """Passes a request on to the cluster."""
    headers = {name: request.headers[name] for name in ("Authorization", "Content-Type") if name in request.headers}
    try:
        with build_opener(ProxyHandler({})).open(Request(URLS[-1] + request.path, request.body, headers)) as response:
            return 200, {}, json.load(response)
    except HTTPError as error:
        return error.code, {}, json.load(error)


def api_error(status: int, code: str, headers: dict[str, str] | None = None) -> Reply:
    return status, headers or {}, {"error": "scripted", "code": code, "reason": "scripted", "fields": []}


class Case(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        self.client = self.connect(URLS)
        self.customer = {"id": self.id()}

    def connect(self, urls: str | list[str], **options: Any) -> Sojourn:
        return self.enterContext(Sojourn(urls, source="tests", **options))

    def serve(self, script: Callable[[Received], Reply | None], tls: ssl.SSLContext | None = None) -> tuple[str, list[Received]]:
        """Starts a server, and returns its URL and the list of its requests."""
        received: list[Received] = []

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                request = Received(self.path, dict(self.headers), body, time.monotonic())
                received.append(request)
                if reply := script(request):
                    content = json.dumps(reply[2]).encode()
                    self.send_response(reply[0])
                    for name, value in {**reply[1], "Content-Length": str(len(content))}.items():
                        self.send_header(name, value)
                    self.end_headers()
                    self.wfile.write(content)

            def log_message(self, *_: Any) -> None:
                pass

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}", received

    def recorded(self, customer: Customer) -> list[Any]:
        """Returns `data.n` of each signal in a customer's timeline."""
        [(name, value)] = customer.items()
        execution = {"customer": {"name": name, "value": value}}
        page = self.client.request("executions/timeline", {"execution": execution, "page_size": 1000})
        self.assertEqual(page["next_page_token"], "")
        return [entry["cause"]["signal"]["data"]["n"] for entry in page["entries"]]

    def stage(self, journey: str, customer: Customer) -> str | None:
        execution = self.client.execution(journey, customer=customer)
        return execution.stage if execution else None
