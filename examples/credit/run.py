"""Shows a journey that sends e-mail, has a program score customers, and asks a person: `python3 examples/credit/run.py`.

Needs the program `sojourn` on the PATH, or its place in SOJOURN_BIN. Everything runs on this machine and is gone afterwards.
"""

import json
import os
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from email import message_from_bytes, policy
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
SOJOURN = os.environ.get("SOJOURN_BIN", "sojourn")


class Relay(socketserver.StreamRequestHandler):
    """A mail relay that prints what it gets."""

    def handle(self) -> None:
        self.say("220 relay")
        while line := self.rfile.readline():
            word = line[:4].upper()
            if word == b"DATA":
                self.say("354 go on")
                self.show(self.message())
            elif word == b"QUIT":
                self.say("221 bye")
                return
            self.say("250 fine")

    def say(self, answer: str) -> None:
        self.wfile.write(f"{answer}\r\n".encode())

    def message(self) -> bytes:
        lines = []
        while (line := self.rfile.readline()) not in (b".\r\n", b""):
            lines.append(line.removeprefix(b"."))
        return b"".join(lines)

    def show(self, raw: bytes) -> None:
        mail = message_from_bytes(raw, policy=policy.default)
        text = mail.get_body(("plain",))
        content = text.get_content().strip() if text else ""
        print(f"\n  e-mail to {mail['To']}: {mail['Subject']}\n    " + content.replace("\n", "\n    "), flush=True)


def until(what: str, ask: Callable[[], Any]) -> Any:
    """Asks until there is an answer."""
    for _ in range(300):
        if found := ask():
            return found
        time.sleep(0.1)
    raise SystemExit(f"{what}: it did not happen within 30 s")


def main() -> None:
    relay = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay)
    relay.daemon_threads = True
    threading.Thread(target=relay.serve_forever, daemon=True).start()
    with tempfile.TemporaryDirectory() as folder:
        listen = ["--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--data", folder]
        address = f"smtp://127.0.0.1:{relay.server_address[1]}"
        mail = {"SOJOURN_EMAIL__RELAY": address, "SOJOURN_EMAIL__FROM": "The bank <bank@example.org>"}
        server = subprocess.Popen(
            [SOJOURN, "dev", *listen], env={**os.environ, **mail}, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
        )
        worker: subprocess.Popen[bytes] | None = None
        try:
            assert server.stderr
            # "sojourn dev: gRPC on 127.0.0.1:43811, HTTP on …"
            first = server.stderr.readline()
            threading.Thread(target=server.stderr.read, daemon=True).start()
            if " on " not in first:
                raise SystemExit(f"the server did not start: {first}")
            url = "http://" + first.split(" on ")[1].split(",")[0]

            def sojourn(*command: str, quiet: bool = True) -> str:
                if not quiet:
                    print("\n$ sojourn " + " ".join(command), flush=True)
                done = subprocess.run(
                    [SOJOURN, "--server", url, *command], capture_output=quiet, text=True, check=False, stdin=subprocess.DEVNULL
                )
                if done.returncode != 0 and not quiet:
                    raise SystemExit(f"it ended with {done.returncode}")
                return done.stdout if quiet and done.returncode == 0 else ""

            until("the server starts", lambda: sojourn("--json", "journey", "list"))
            sojourn("apply", str(HERE), quiet=False)
            print("\n$ sojourn worker score -- python3 score.py &", flush=True)
            worker = subprocess.Popen(
                [SOJOURN, "--server", url, "worker", "score", "--", sys.executable, str(HERE / "score.py")],
                stderr=subprocess.DEVNULL,
            )
            for name, amount in (("Ann", 900), ("Bob", 9000)):
                customer = f"email={name.lower()}@example.org"
                data, known = json.dumps({"amount": amount}), json.dumps({"name": name, "email": customer[6:]})
                asked = ["web.credit.asked", "--customer", customer, "--data", data, "--attributes", known]
                sojourn("signal", "send", *asked, quiet=False)
            task = until("a task for a person", lambda: json.loads(sojourn("--json", "task", "list") or "[]"))[0]
            sojourn("task", "list", quiet=False)
            sojourn("execution", "why", "--customer", "email=bob@example.org", "--journey", "credit", quiet=False)
            sojourn("task", "complete", task["id"], "--result", '"yes"', "--actor", "eve", quiet=False)
            time.sleep(1)
            sojourn("execution", "timeline", "--customer", "email=bob@example.org", quiet=False)
        finally:
            for process in (worker, server):
                if process:
                    process.terminate()
                    process.wait()


if __name__ == "__main__":
    main()
