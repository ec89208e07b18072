"""Runs an onboarding journey across Zoho CRM, Zoho Books, Zendesk and Slack: `python3 examples/connected/run.py`.

The applications are local mocks. Sojourn connects to them with its presets alone, so nothing here is adapter code.
Needs `sojourn` on the PATH, or its path in SOJOURN_BIN. Nothing leaves this machine, and nothing is left behind.
"""

import base64
import hmac
import json
import os
import re
import secrets
import shlex
import shutil
import subprocess
import tempfile
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from queue import Empty, Queue
from typing import Any

HERE = Path(__file__).resolve().parent
SOJOURN = os.environ.get("SOJOURN_BIN", "sojourn")
SECRET_NAMES = ["zoho-client", "zoho-refresh", "crm-webhook", "books-webhook", "zendesk-webhook", "slack-token"]
SECRETS = {name: secrets.token_hex(16) for name in SECRET_NAMES}

Json = dict[str, Any]
access_tokens: set[str] = set()
slack_messages: Queue[str] = Queue()


def report(text: str) -> None:
    print(f"  {text}", flush=True)


class Applications(BaseHTTPRequestHandler):
    """The APIs of Zoho and Slack, as far as the journey uses them."""

    def respond(self) -> None:
        body = self.rfile.read(int(self.headers.get("content-length", 0))).decode()
        status, response = self.slack(body) if self.path.startswith("/api/") else self.zoho(body)
        encoded = json.dumps(response).encode()
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(encoded)))
        self.end_headers()
        self.wfile.write(encoded)

    do_GET = do_POST = do_PUT = respond

    def zoho(self, body: str) -> tuple[int, Json]:
        if self.path == "/oauth/v2/token":
            form = dict(urllib.parse.parse_qsl(body))
            if (form.get("client_secret"), form.get("refresh_token")) != (SECRETS["zoho-client"], SECRETS["zoho-refresh"]):
                return 200, {"error": "invalid_code"}
            token = secrets.token_hex(16)
            access_tokens.add(token)
            report("Zoho Accounts: issued an access token")
            return 200, {"access_token": token, "expires_in": 3600}
        if self.headers.get("authorization", "").removeprefix("Zoho-oauthtoken ") not in access_tokens:
            report("Zoho CRM: rejected an expired access token")
            return 401, {"code": "INVALID_TOKEN", "status": "error"}
        report(f"Zoho CRM: {self.command} {self.path} {body}")
        return 200, {"data": [{"code": "SUCCESS", "status": "success", "details": {"id": self.path.split("/")[-1]}}]}

    def slack(self, body: str) -> tuple[int, Json]:
        if self.headers.get("authorization") != f"Bearer {SECRETS['slack-token']}":
            return 200, {"ok": False, "error": "invalid_auth"}
        if self.path == "/api/users.lookupByEmail?email=sam%40example.com":
            return 200, {"ok": True, "user": {"id": "U0SAM"}}
        if self.path != "/api/chat.postMessage":
            return 200, {"ok": False, "error": "users_not_found"}
        message = json.loads(body)
        slack_messages.put(f"Slack: message to {message['channel']}: {message['text']}")
        return 200, {"ok": True, "channel": "D0SAM", "ts": "1772445600.000100"}

    def log_message(self, format: str, *args: Any) -> None:
        pass


class Webhooks:
    """The webhooks that the applications send, each authenticated in its own way."""

    def __init__(self, urls: dict[str, str]) -> None:
        self.urls = urls

    def post(self, application: str, body: str, headers: dict[str, str]) -> None:
        request = urllib.request.Request(self.urls[application], body.encode(), {"content-type": "application/json", **headers})
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30).close()

    def deal_won(self, deal: str, company: str, email: str) -> None:
        report(f"Zoho CRM: the deal with {company} is won")
        event = {"event": "deal.won", "id": deal, "deal_name": company, "email": email, "owner_email": "sam@example.com"}
        self.post("zoho_crm", json.dumps(event), {"x-webhook-token": SECRETS["crm-webhook"]})

    def invoice_paid(self, email: str) -> None:
        report("Zoho Books: the invoice is paid")
        body = json.dumps({"invoice": {"invoice_id": secrets.token_hex(4), "status": "paid", "email": email, "total": 4800}})
        self.post("zoho_books", body, {"x-zoho-webhook-signature": sign("books-webhook", body).hex()})

    def ticket_closed(self, email: str) -> None:
        report("Zendesk: the setup ticket is closed")
        body, now = json.dumps({"type": "ticket.closed", "email": email}), time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        headers = {
            "x-zendesk-webhook-invocation-id": secrets.token_hex(4),
            "x-zendesk-webhook-signature": base64.b64encode(sign("zendesk-webhook", now + body)).decode(),
            "x-zendesk-webhook-signature-timestamp": now,
        }
        self.post("zendesk", body, headers)


def sign(secret: str, message: str) -> bytes:
    return hmac.digest(SECRETS[secret].encode(), message.encode(), "sha256")


@contextmanager
def server() -> Iterator[str]:
    """Runs Sojourn with the secrets in its secrets directory, and yields its address."""
    with tempfile.TemporaryDirectory() as directory:
        workspace = Path(directory, "secrets", "default")
        workspace.mkdir(parents=True)
        for name, value in SECRETS.items():
            (workspace / name).write_text(value)
        command = [SOJOURN, "dev", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--data", f"{directory}/data"]
        env = {**os.environ, "SOJOURN_SECRETS__DIR": str(workspace.parent)}
        with subprocess.Popen(command, env=env, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
            try:
                assert process.stderr
                printed = ""
                while not (found := re.search(r"gRPC on ([^\s,]+)", printed)):
                    if not (line := process.stderr.readline()):
                        raise SystemExit(f"the server did not start: {printed}")
                    printed += line
                threading.Thread(target=process.stderr.read, daemon=True).start()
                yield f"http://{found[1]}"
            finally:
                process.terminate()
                process.wait()


@contextmanager
def pointed_at(mock: str) -> Iterator[Path]:
    """Yields a copy of this directory in which the integrations call the mocks instead of the real applications."""
    with tempfile.TemporaryDirectory() as temporary:
        directory = shutil.copytree(HERE, Path(temporary, "workspace"))
        additions = {"zoho_crm": f"  token_url: {mock}/oauth/v2/token\nurl: {mock}\n", "slack": f"url: {mock}\n"}
        for name, lines in additions.items():
            with (directory / "integrations" / f"{name}.yaml").open("a") as file:
                file.write(lines)
        yield directory


def main() -> None:
    applications = ThreadingHTTPServer(("127.0.0.1", 0), Applications)
    threading.Thread(target=applications.serve_forever, daemon=True).start()
    mock = f"http://127.0.0.1:{applications.server_port}"
    with server() as address, pointed_at(mock) as directory:

        def sojourn(command: str) -> str:
            print(f"$ sojourn {command}", flush=True)
            arguments = [SOJOURN, "--server", address, "--deadline", "30s", *shlex.split(command)]
            done = subprocess.run(arguments, cwd=HERE, capture_output=True, text=True, check=False)
            if done.returncode != 0:
                raise SystemExit(done.stderr)
            return done.stdout.strip()

        sojourn(f"apply {shlex.quote(str(directory))}")
        webhooks = Webhooks({name: sojourn(f"hook show {name}") for name in ("zoho_crm", "zoho_books", "zendesk")})

        for deal, company, email, steps in [
            ("1001", "Acme", "ann@example.org", [webhooks.invoice_paid, webhooks.ticket_closed]),
            ("1002", "Globex", "bob@example.org", [webhooks.ticket_closed, webhooks.invoice_paid]),
        ]:
            print(f"\n{company}", flush=True)
            access_tokens.clear()
            webhooks.deal_won(deal, company, email)
            for step in steps:
                step(email)
            try:
                report(slack_messages.get(timeout=30))
            except Empty:
                raise SystemExit(sojourn(f"execution timeline --customer email={email}")) from None
        print()
        print(sojourn("execution timeline --customer email=bob@example.org"))


if __name__ == "__main__":
    main()
