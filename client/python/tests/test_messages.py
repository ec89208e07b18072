"""Transactional messages, which the cluster keeps in its test inbox."""

import json
from datetime import timedelta

from support import URLS, Case, Received, Reply, api_error, forward, until

from sojourn import AsyncSojourn, Message, RefusedError, UnknownOutcomeError

TEMPLATE = "Subject: Reset your password, {{ vars.name }}\n\nYour code is {{ vars.code }}.\n"


class Messages(Case):
    def setUp(self) -> None:
        super().setUp()
        self.client.request("templates/put", {"name": "reset", "text": TEMPLATE})

    def finished(self, message_id: str) -> Message:
        return until(lambda: (message := self.client.message(message_id)) and message.status != "waiting" and message or None)

    def test_a_message_is_sent_once_although_a_response_is_lost(self) -> None:
        def lose_the_first_response(request: Received) -> Reply | None:
            reply = forward(request)
            return reply if len(received) > 1 else None

        url, received = self.serve(lose_the_first_response)
        receipt = self.connect(url).send_message(
            "reset",
            customer=self.customer,
            to="ada@example.com",
            data={"name": "Ada"},
            private_data={"code": 493817},
            expires_in=timedelta(minutes=15),
        )
        self.assertEqual((receipt.duplicate, receipt.content_differs), (True, False))
        self.assertEqual(json.loads(received[0].body)["expires_in_seconds"], 900)

        message = self.finished(receipt.message_id)
        self.assertEqual((message.status, message.reason, message.message_id), ("sent", None, receipt.message_id))
        self.assertEqual((message.address, message.subject), ("ada@example.com", "Reset your password, Ada"))

    async def test_the_asynchronous_client_reads_why_a_message_failed(self) -> None:
        async with AsyncSojourn(URLS) as client:
            receipt = await client.send_message("reset", customer={"email": "grace@example.com"}, data={"name": "Grace"})
            failed = self.finished(receipt.message_id)
            self.assertEqual(await client.message(receipt.message_id), failed)
            self.assertEqual((failed.status, failed.sent_at), ("failed", None))
            self.assertIn("code", failed.reason or "")

            signal = self.client.send("counter.step", customer=self.customer, data={"n": 1})
            self.assertIsNone(await client.message(signal.parts[0].execution))

    def test_an_error_says_whether_the_message_may_have_been_accepted(self) -> None:
        customer = {"email": "ada@example.com"}
        with self.assertRaises(RefusedError) as refused:
            self.client.send_message("reset", customer=customer, attachments={"a.pdf": "https://files.example.com/a.pdf"})
        self.assertIn("attachments[0].url", refused.exception.fields)
        with self.assertRaisesRegex(ValueError, "one identifier"):
            self.client.send_message("reset", customer={"id": 1, **customer})

        url, received = self.serve(lambda _: api_error(500, "INTERNAL"))
        with self.assertRaises(UnknownOutcomeError) as unknown:
            self.connect(url).send_message("reset", customer=customer)
        self.assertEqual(unknown.exception.signal_id, json.loads(received[0].body)["id"])
