"""Runs the manual's programs against a fresh server, in the project that `.ci/sdk recipes` has installed."""

import os
import re
import socket
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from sojourn import Sojourn

REPOSITORY = Path(__file__).parents[3]
PROJECT = Path(os.environ["TEST_PROJECT"])
PATIENCE = 300


def blocks(page, heading):
    """Returns the code blocks in one section of the manual."""
    section = (REPOSITORY / "docs" / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```\w+\n(.*?)```", section, re.DOTALL)


def free_addresses():
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        return [f"127.0.0.1:{listener.getsockname()[1]}" for listener in (first, second)]


def is_listening(address):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", int(address.split(":")[1]))) == 0


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(dir=PROJECT)))
        self.logs = {}
        grpc, http = free_addresses()
        self.env = os.environ | {
            "ADDRESS": grpc,
            "PROTOS": str(REPOSITORY / "proto/proto"),
            "SOJOURN_SERVER": f"http://{grpc}",
            "SOJOURN_URL": f"http://{http}",
            "DLT_DATA_DIR": str(self.folder / "dlt"),
            "RUNTIME__DLTHUB_TELEMETRY": "false",
        }
        sojourn = os.environ["SOJOURN_BIN"]
        self.until(self.start(sojourn, "dev", "--listen", grpc, "--http", http), lambda: is_listening(grpc))
        for journey in "examples/welcome/journey.yaml", "client/tests/sdk/counter.yaml":
            self.execute(sojourn, "--deadline", "60s", "journey", "publish", REPOSITORY / journey)
        self.client = self.enterContext(Sojourn(self.env["SOJOURN_URL"], source="tests"))

    def start(self, *command, **env):
        log = self.folder / f"{len(self.logs)}.log"
        with log.open("w") as output:
            process = subprocess.Popen(command, cwd=self.folder, env=self.env | env, stdout=output, stderr=output)
        self.logs[process] = log
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process

    def execute(self, *command, status=0, **env):
        """Runs a program to its end, and returns its output."""
        process = self.start(*command, **env)
        self.assertEqual(process.wait(PATIENCE), status, self.logs[process].read_text())
        return self.logs[process].read_text()

    def until(self, process, condition):
        """Waits for a condition that a process brings about."""
        deadline = time.monotonic() + PATIENCE
        while not condition():
            self.assertTrue(process.poll() is None and time.monotonic() < deadline, self.logs[process].read_text())
            time.sleep(0.1)
