"""Sending and querying on a healthy cluster, and the client's settings."""

import asyncio
import os
import ssl
import subprocess
import sys
import tempfile
from datetime import UTC, datetime, timedelta, timezone
from decimal import Decimal
from pathlib import Path
from typing import Any, cast
from unittest.mock import patch

from support import URLS, Case, Received, Reply, forward

from sojourn import AsyncSojourn, BatchError, Receipt, RefusedError, Signal, Sojourn, UnavailableError


class Sending(Case):
    def test_the_readme_starts_an_execution(self) -> None:
        code = (Path(__file__).parents[1] / "README.md").read_text().split("```python\n")[1].split("```")[0]
        self.assertIn("journey='welcome'", subprocess.check_output([sys.executable, "-c", code], text=True))

    def test_native_values_arrive_and_a_repeated_id_is_a_duplicate(self) -> None:
        paid = datetime(2026, 3, 1, 10, 30, 0, 123456, timezone(timedelta(hours=1)))
        customer, data = {"order_id": 17, "email": None}, {"n": Decimal("49.5"), "paid_at": paid}
        receipt = self.client.send("counter.step", customer=customer, data=data, id=17, time=paid)
        self.assertEqual((receipt.signal_id, receipt.occurred, receipt.customer), ("17", paid, {"order_id": "17"}))
        self.assertEqual([(part.journey, part.fate, part.stage) for part in receipt.parts], [("counter", "started", "counting")])
        again = self.client.send("counter.step", customer=customer, id=17)
        self.assertEqual((receipt.duplicate, again.duplicate, again.content_differs), (False, True, True))

        execution = self.client.execution("counter", customer=customer, after=receipt)
        assert execution
        self.assertEqual((execution.status, execution.started_at, execution.ended_at), ("active", receipt.at, None))
        self.assertEqual(execution.variables, {"n": 49.5, "paid_at": "2026-03-01T09:30:00.123456Z"})
        why = self.client.why("counter", customer=customer)
        assert why
        self.assertIn("counter.ended", why.waiting_for[0])

        ended = self.client.send("counter.ended", customer=customer)
        [execution] = self.client.executions("counter", customer=customer, status="completed")
        self.assertEqual((execution.stage, execution.outcome, execution.ended_at), ("done", "finished", ended.at))

    def test_a_list_is_edited_only_on_request(self) -> None:
        customer, attributes = {"id": "tagged"}, {"tags": {"$add": ["vip"]}}
        stored = self.client.send("crm.synced", customer=customer, attributes=attributes)
        self.assertIn("read as a whole value", "".join(stored.notes))
        edited = self.client.send("crm.synced", customer=customer, attributes=attributes, edit_lists=True)
        self.assertNotIn("read as a whole value", "".join(edited.notes))

    def test_values_that_would_be_misread_are_never_sent(self) -> None:
        mistakes: list[dict[str, Any]] = [
            {"time": datetime(2026, 3, 1)},
            {"time": datetime.now(UTC).timestamp()},
            {"data": {"n": float("nan")}},
            {"customer": {"id": None, "email": "ada@example.com"}},
            {"customer": {}},
        ]
        for mistake in mistakes:
            good, bad = Signal("counter.step", customer=self.customer), {"customer": self.customer, **mistake}
            with self.subTest(mistake), self.assertRaises((TypeError, ValueError)):
                self.client.send_batch([good, Signal("counter.step", **bad)])
        self.assertIsNone(self.client.execution("counter", customer=self.customer))

    def test_a_misspelt_journey_is_an_error(self) -> None:
        for query in self.client.execution, self.client.why:
            with self.assertRaisesRegex(RefusedError, "there is no journey countr"):
                query("countr", customer=self.customer)

    def test_an_invalid_signal_fails_alone(self) -> None:
        with self.assertRaises(RefusedError) as refused:
            self.client.send("not valid", customer=self.customer)
        self.assertEqual((refused.exception.code, list(refused.exception.fields)), ("INVALID_ARGUMENT", ["signal.type"]))

        sizes = [0, 300_000, 5_000_000, 0]
        with self.assertRaises(BatchError) as batch:
            self.client.send_batch(
                Signal("counter.step", customer=self.customer, data={"n": n, "padding": "x" * size})
                for n, size in enumerate(sizes)
            )
        self.assertEqual([type(result) for result in batch.exception.results], [Receipt, RefusedError, RefusedError, Receipt])
        self.assertEqual(self.recorded(self.customer), [0, 3])

        malformed = Signal("counter.step", customer={"id": "malformed"}, traceparent=cast(str, 123))
        with self.assertRaises(BatchError) as batch:
            self.client.send_batch([Signal("noted", customer={"id": 1}), malformed, Signal("noted", customer={"id": 2})])
        self.assertEqual([type(result) for result in batch.exception.results], [Receipt, RefusedError, Receipt])

    async def test_a_large_batch_is_split_and_listed_in_pages_in_its_own_workspace(self) -> None:
        signals = [Signal("counter.step", customer={"id": n}, data={"n": n}) for n in range(1010)]
        async with AsyncSojourn(source="tests", workspace="other") as client:
            receipts = await client.send_batch(signals)
            listed = [execution.variables["n"] async for execution in client.executions("counter", where="vars.n >= 800")]
            self.assertIsNotNone(await client.execution("counter", customer={"id": 7}))
            with self.assertRaisesRegex(ValueError, "workspace"):
                await client.request("journeys/list", {})
        self.assertEqual([receipt.signal_id for receipt in receipts], [signal.id for signal in signals])
        self.assertEqual(sorted(listed), list(range(800, 1010)))
        self.assertEqual(len(list(self.connect(URLS, workspace="other").executions(where="vars.n < 250"))), 250)
        self.assertIsNone(self.client.execution("counter", customer={"id": 7}))

    async def test_concurrent_sends_keep_their_order(self) -> None:
        async with AsyncSojourn(source="tests") as client:
            await asyncio.gather(*(client.send("counter.step", customer=self.customer, data={"n": n}) for n in range(20)))
        self.assertEqual(self.recorded(self.customer), list(range(20)))


class Credentials(Case):
    def test_a_wrong_token_is_refused(self) -> None:
        with self.assertRaises(RefusedError) as refused:
            self.connect(URLS, token="wrong").execution("counter", customer=self.customer)
        self.assertEqual(refused.exception.code, "UNAUTHENTICATED")

    def test_a_token_file_can_be_rotated_after_the_old_token_is_rejected(self) -> None:
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "token"
        file.write_text("revoked\n")

        def rotate(request: Received) -> Reply:
            file.write_text(os.environ["SOJOURN_TOKEN"])
            return forward(request)

        url, received = self.serve(rotate)
        self.connect(url, token_file=file).send("counter.step", customer=self.customer)
        self.assertEqual((len(received), received[0].headers["Authorization"]), (2, "Bearer revoked"))

    def test_a_token_needs_an_encrypted_connection_to_another_machine(self) -> None:
        # Creating a client opens no connection.
        with self.assertRaisesRegex(ValueError, "SOJOURN_ALLOW_PLAIN"):
            Sojourn([URLS[0], "http://sojourn.invalid"])

    def test_tls_verifies_the_server_and_works_inside_a_worker(self) -> None:
        cert, key = os.environ["TEST_CERT"], os.environ["TEST_KEY"]
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(cert, key)
        tls.load_verify_locations(cert)
        tls.verify_mode = ssl.CERT_REQUIRED
        url, received = self.serve(forward, tls)
        with patch.dict(os.environ, SOJOURN_KEY="call-1", SOJOURN_IDEMPOTENCY_KEY="call-1"):
            with self.assertRaisesRegex(UnavailableError, "certificate"):
                self.connect(url, timeout=0.3).send("counter.step", customer=self.customer)
            self.assertEqual(received, [])
            with patch.dict(os.environ, SOJOURN_CA=cert, SOJOURN_CERT=cert, SOJOURN_KEY_FILE=key):
                self.connect(url).send("counter.step", customer=self.customer)
        self.assertEqual(self.stage("counter", self.customer), "counting")
