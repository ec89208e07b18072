"""Sends a generated shop to a server, and compares its dashboards and its experiment with SQL over what was sent."""

import argparse
import json
import math
import random
import signal
import sys
import tempfile
import time
from pathlib import Path

import cards
import mailing
from compare import Checker
from ledger import Ledger
from server import Server
from truth import DAY, OPENING, ORDER_JOURNEY, Event, Json, batches, generate

WELCOME_JOURNEY = """
journey: welcome
entry: [{ on: web.login }]
reentry: { mode: never }
goal: { stage: bought, within: 14d }
stages:
  - stage: choose
    split:
      name: offer
      groups: [{ group: control, share: 50, to: control }, { group: discount, share: 50, to: discount }]
      metrics: [{ title: Revenue, on: shop.paid, sum: signal.data.amount, within: 14d }]
  - { stage: control, transitions: [{ to: bought, on: shop.paid }] }
  - { stage: discount, transitions: [{ to: bought, on: shop.paid }] }
  - { stage: bought, end: converted }
"""
# Events that arrive by these times are sent before the first and the second check. The rest are never sent.
FIRST_CUT, LAST_CUT = OPENING + 125 * DAY, OPENING + 200 * DAY


class Shop:
    """Does each thing both to the server and to the ledger."""

    def __init__(self, server: Server, ledger: Ledger, checker: Checker, seed: int) -> None:
        self.server, self.ledger, self.checker = server, ledger, checker
        self.random = random.Random(seed)
        self.first_stage = "open"

    def send(self, events: list[Event], with_history: bool = False) -> None:
        def is_history(event: Event) -> bool:
            return with_history and event.person % 7 == 0

        rows = []
        for batch in batches(events):
            for event, receipt in zip(batch, self.server.send(batch, is_history), strict=True):
                # The server draws the groups, so they are the one fact that the ledger takes from it.
                fates = [part["fate"] for part in receipt["parts"] if part["journey"] == "welcome"]
                group = next((fate["started"]["stage"] for fate in fates if "started" in fate), None)
                rows.append((event, is_history(event), group))
        self.ledger.add(rows)
        for batch in batches(self.random.sample(events, len(events) // 30)):
            self.server.send(batch, is_history)
        self.ledger.derive()

    def command(self, verb: str, user: str, order: str) -> None:
        where = ["--customer", f"user={user}", "--journey", "order", "--instance", order]
        self.server.run("execution", verb, *where, "--reason", "a fraud check")

    def hold(self, later: list[Event]) -> list[tuple[str, str]]:
        """Holds a few orders that would move later, starting with those that have yet to be paid."""
        waiting = set(self.ledger.column('select "order" from of_stages where is_open'))
        moves = sorted((e for e in later if e.data.get("order") in waiting), key=lambda event: event.type != "shop.paid")
        held = list(dict.fromkeys((event.record, event.data["order"]) for event in moves))[:4]
        for user, order in held:
            self.command("hold", user, order)
            self.ledger.run("insert into held values (?, ?)", order, self.ledger.next())
        return held

    def resume(self, user: str, order: str) -> None:
        self.command("resume", user, order)
        self.ledger.run('delete from held where "order" = ?', order)

    def rename_first_stage(self) -> None:
        self.first_stage = "ordered"
        self.server.publish("journey", ORDER_JOURNEY.replace("stage: open", "stage: ordered"))
        versions = ["--from", "1", "--to", "2", "--map", "open=ordered"]
        self.server.run("journey", "migrate", "order", *versions, "--reason", "a better name", "--yes", "--wait")
        self.ledger.run("insert into migrated values (?)", self.ledger.next())

    def unlink(self) -> None:
        """Unlinks a visitor of a buyer, if possible one with signals from both before and after the login."""
        visitor = self.ledger.column("""
            select v.record from signals v join signals login on login.visitor = v.record and login.type = 'web.login'
            where v.customer in (select customer from of_stages)
            group by 1 order by count(distinct v.seq > login.seq) desc, count(*) desc, 1""")[0]
        self.server.run("customer", "unlink", f"visitor={visitor}", "--reason", "a shared computer")
        self.ledger.run("insert into unlinked values (?, ?)", self.ledger.next(), visitor)

    def erase(self, candidates: str) -> None:
        user = self.ledger.column(candidates)[0]
        self.server.erase(user)
        self.ledger.run("insert into erased values (?)", user)
        self.ledger.derive()

    def check(self, moment: str, filters: Json) -> None:
        start = time.monotonic()
        for dashboard in (cards.SIGNALS, cards.DEFINITION | cards.ORDERS):
            named = json.loads(json.dumps(dashboard).replace(cards.FIRST, self.first_stage))
            self.checker.dashboard(moment, named, filters)
        self.check_experiment(moment)
        print(f"{moment}: {time.monotonic() - start:.1f} s", file=sys.stderr)

    def check_experiment(self, moment: str) -> None:
        """Imported history is not counted, and neither is an erased customer's revenue."""
        rows = self.ledger.rows(f"""
            with customers as (
                select a."group", count(p.seq) as signals, count(number(p."event.amount")) as amounts,
                    coalesce(sum(number(p."event.amount")), 0) as total
                from signals a left join signals p
                    on p.customer = a.customer and p.type = 'shop.paid' and p.t between a.t and a.t + {14 * DAY}
                where a."group" is not null and not a.is_history group by a.customer, a."group")
            select "group", count(*), sum(signals), sum(signals - amounts), sum(total), avg(total), var_samp(total)
            from customers group by 1 order by 1""")
        place = f"{moment}: experiment"
        while True:
            period = self.server.call("experiments/get", {"journey": "welcome"})["experiments"][0]["periods"][0]
            if "try again" not in period["metrics_error"]:
                break
            time.sleep(0.2)
        if period["metrics_error"]:
            return self.checker.equal(place, period["metrics_error"], "no error")
        groups = period["metrics"][0]["groups"]
        for group, (label, *numbers, _) in zip(groups, rows, strict=True):
            self.checker.equal(place, group["group"], label)
            for name, wanted in zip(("customers", "signals", "without_amount", "total", "mean"), numbers, strict=True):
                self.checker.number(f"{place} [{label}, {name}]", float(group[name]), wanted)
        # The confidence sequence of docs/journeys/experiments.md.
        sizes, means, variances = ([row[k] for row in rows] for k in (1, 5, 6))
        v, t = variances[0] / sizes[0] + variances[1] / sizes[1], 0.004 * sum(variances) / 2
        margin = math.sqrt(v * (1 + v / t) * math.log((1 + t / v) / 0.05**2))
        for name, offset in (("estimate", 0), ("low", -margin), ("high", margin)):
            self.checker.number(f"{place} [{name}]", groups[1]["difference"][name], means[1] - means[0] + offset)


def run(binary: Path, folder: Path, seed: int, people: int, sample: int) -> Checker:
    events = [event for event in generate(seed, people) if event.arrival < LAST_CUT]
    early, late = [e for e in events if e.arrival < FIRST_CUT], [e for e in events if e.arrival >= FIRST_CUT]
    relay, ledger = mailing.Relay(), Ledger(folder)
    server = Server(binary, folder, 4, relay.settings())
    checker = Checker(server, ledger, seed, sample)
    shop = Shop(server, ledger, checker, seed)
    with server:
        server.open_shop()
        server.publish("journey", WELCOME_JOURNEY)
        shop.send(early, with_history=True)
        held = shop.hold(late)
        shop.check("first load", {})

        shop.rename_first_stage()
        shop.send(late)
        shop.check("after a migration, late events and merges", {})

        for user, order in held[::2]:
            shop.resume(user, order)
        shop.unlink()
        shop.erase("""
            select customer from signals where type = 'shop.paid' and not is_history and customer not in (
                select record from sent join unlinked using (visitor) union select record from sent join held using ("order"))
            group by 1 order by count(*) desc, 1""")
        shop.check("after resuming, an unlink and an erasure", {})
    with server:
        shop.check("after a restart", {})
        shop.check("with a filter", {"customer.country": ["NL", "JP", ""]})
        revenue = {title: card for title, card in cards.SIGNALS.items() if "revenue" in title}
        checker.dashboard("with two filters", revenue, {"event.currency": ["EUR", "USD"], "group.welcome.offer": ["control"]})

        mailing.send_newsletters(server, ledger, relay, seed)
        checker.dashboard("after two newsletters", mailing.CARDS, {}, mailing.emails)
        shop.erase("select customer from purchases group by 1 order by count(*) desc, 1")
        checker.dashboard("after erasing a reader", mailing.CARDS, {}, mailing.emails)
    return checker


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="the sojourn program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--people", type=int, default=300, help="the size of the shop; each person has about four events")
    parser.add_argument("--sample", type=int, default=2, help="how many lists of records to open for each card and check")
    parser.add_argument("--timeout", type=int, default=540, help="seconds until it stops its server and gives up")
    args = parser.parse_args()
    signal.signal(signal.SIGALRM, lambda *_: sys.exit("the check timed out"))
    signal.alarm(args.timeout)
    with tempfile.TemporaryDirectory() as folder:
        checker = run(args.binary, Path(folder), args.seed, args.people, args.sample)
    print(json.dumps({"numbers": checker.numbers, "lists": checker.lists, "differences": checker.differences}, indent=2))
    sys.exit(bool(checker.differences))


if __name__ == "__main__":
    main()
