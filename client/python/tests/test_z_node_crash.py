"""This file's name makes it run last, because it kills the cluster's first node."""

import os
import signal
from concurrent.futures import ThreadPoolExecutor

from support import URLS, Case, until

from sojourn import Signal

CUSTOMERS = 100
STEPS = int(os.environ.get("TEST_SIGNALS", 10_000)) // CUSTOMERS


class NodeCrash(Case):
    def test_every_signal_takes_effect_once_and_in_order_when_its_node_is_killed(self) -> None:
        customers = [{"id": f"crash-{number}"} for number in range(CUSTOMERS)]
        signals = [Signal("counter.step", customer=customer, data={"n": n}) for customer in customers for n in range(STEPS)]
        sender = self.connect(URLS, timeout=60)
        self.client = self.connect(URLS[1:], timeout=60)
        with ThreadPoolExecutor() as executor:
            sending = executor.submit(sender.send_batch, signals)
            until(lambda: self.stage("counter", customers[0]) and len(self.recorded(customers[0])) >= STEPS // 5)
            os.kill(int(os.environ["TEST_FIRST_NODE_PID"]), signal.SIGKILL)
            self.assertFalse(sending.done(), "the batch ended before the node was killed")
            receipts = sending.result()
        self.assertEqual([receipt.signal_id for receipt in receipts], [signal.id for signal in signals])
        for customer in customers:
            self.assertEqual(self.recorded(customer), list(range(STEPS)), customer)
