"""What real applications bring: shared addresses, untidy values, forks and tokens for one workspace."""

import asyncio
import multiprocessing
import os
from datetime import UTC, datetime
from enum import Enum

from support import PATIENCE, URLS, Case

from sojourn import AsyncSojourn, Customer, RefusedError, parse_time


class Plan(Enum):
    PRO = "pro"


class Applications(Case):
    def setUp(self) -> None:
        super().setUp()
        # Only the token names the workspace, which links `user_id email`.
        self.linked = self.connect(URLS, token=os.environ["TEST_LINKED_TOKEN"])

    def test_queries_find_the_customer_whom_a_signal_reaches(self) -> None:
        email = "family@example.com"
        for user in 1, 99:
            receipt = self.linked.send("order.placed", customer={"email": email, "user_id": user}, data={"order": 17, "n": user})
        cases: list[tuple[Customer, list[int]]] = [
            ({"email": email, "user_id": 99}, [99]),
            ({"email": email, "user_id": 1}, [1]),
            ({"email": email, "user_id": 5}, []),
            ({"email": email, "user_id": None}, [1]),
        ]
        for customer, expected in cases:
            with self.subTest(customer):
                execution = self.linked.execution("orders", customer=customer, instance=17, after=receipt)
                why = self.linked.why("orders", customer=customer)
                for found in [execution], [why.execution if why else None], self.linked.executions(customer=customer):
                    self.assertEqual([one.variables["n"] for one in found if one], expected)

    def test_parse_time_returns_the_time_that_a_variable_was_given(self) -> None:
        customer: Customer = {"user_id": "due"}
        # The second time exceeds 2^53 microseconds, so the API returns it as a string.
        for year in 2026, 2300:
            due = datetime(year, 3, 1, 9, 30, 0, 123456, tzinfo=UTC)
            self.linked.send("order.placed", customer=customer, data={"order": year, "due": due})
            execution = self.linked.execution("orders", customer=customer, instance=year)
            assert execution
            self.assertEqual(parse_time(execution.variables["due"]), due)

    def test_a_named_workspace_is_never_replaced_by_the_tokens(self) -> None:
        client = self.connect(URLS, token=os.environ["TEST_LINKED_TOKEN"], workspace="default")
        with self.assertRaisesRegex(RefusedError, "workspace default"):
            client.send("noted", customer=self.customer)

    def test_a_reused_id_and_a_misspelt_journey_are_logged(self) -> None:
        with self.assertNoLogs("sojourn"):
            for _ in range(2):
                self.client.send("counter.step", customer=self.customer, id="order-7")
            self.assertEqual(list(self.client.executions("counter", customer={"id": "nobody"})), [])
        with self.assertLogs("sojourn") as logged:
            receipt = self.client.send("counter.ended", customer=self.customer, id="order-7")
            self.assertEqual(list(self.client.executions("countr")), [])
        self.assertIn("different content", receipt.notes[0])
        self.assertRegex("\n".join(logged.output), "order-7.*ignored.*\n.*no journey countr")

    def test_enums_half_characters_and_blank_identifiers_are_accepted(self) -> None:
        customer: Customer = {**self.customer, "phone": "", "email": " ", "plan": Plan.PRO}
        self.client.send("counter.step", customer=customer, data={"n": [Plan.PRO, {Plan.PRO: "😀\ud83d!"}]})
        self.assertEqual(self.recorded(self.customer), [["pro", {"pro": "😀\ufffd!"}]])
        self.assertEqual(self.stage("counter", customer), "counting")
        with self.assertRaises(RefusedError):
            self.client.send("counter.step", customer={"phone": "", **self.customer})
        with self.assertRaises(ValueError):
            self.client.send("counter.step", customer={"id": "\ud83d"})

    def test_the_async_client_works_before_and_after_a_fork(self) -> None:
        client = AsyncSojourn(source="tests")

        def send(n: int) -> None:
            asyncio.run(client.send("counter.step", customer=self.customer, data={"n": n}))

        send(0)
        child = multiprocessing.get_context("fork").Process(target=send, args=[1], daemon=True)
        child.start()
        child.join(PATIENCE)
        send(2)
        asyncio.run(client.close())
        self.assertEqual((child.exitcode, self.recorded(self.customer)), (0, [0, 1, 2]))
