"""Imports the same orders from a file with a row per item, gathered, and from one with a row per order.

Both must give the same cards, and the console's questions must equal their SQL in offered.sql.
"""

import csv
import json
import random
import re
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

import duckdb
from offered import PERIODS, read_answer, without_empty_rows
from questions import Rows, agree, load, run_comparison
from server import Server
from truth import DAY, OPENING, SEASON, Event, Json

HERE = Path(__file__).parent
PRICES_IN_CENTS = {"Lamp": 4999, "Desk, oak": 25_000, "Chair": 8950, "Bulb": 199, "Größe 7": 1250}
PRODUCT_QUESTION = 4
# No further order starts after this, so that every event is in the past.
LAST_START = OPENING + 240 * DAY

PAID: Json = {"activities": "shop.paid"}
PERIOD_CONDITION = "day between getvariable('first_day') and getvariable('last_day')"
# Further questions, each with its card and its SQL. `lines` has a row for each item of a payment.
ITEM_QUESTIONS: dict[str, tuple[Json, str]] = {
    "How many of each product did we sell?": (
        {"type": "bar", "metric": "sum", "variable": "item.quantity", "by": "item.name", **PAID},
        f"select name, sum(quantity)::double from lines where {PERIOD_CONDITION} group by all",
    ),
    "How many orders had each product?": (
        {"type": "bar", "metric": "distinct", "variable": "event.order", "by": "item.name", **PAID},
        f'select name, count(distinct "order") from lines where {PERIOD_CONDITION} group by all',
    ),
    "How many different products did we sell each month?": (
        {"type": "bar", "metric": "distinct", "variable": "item.name", "by": "month", **PAID},
        f"select strftime(day, '%Y-%m'), count(distinct name) from lines where {PERIOD_CONDITION} group by all",
    ),
    "How many customers bought two or more chairs on one line each month?": (
        {
            "type": "bar",
            "metric": "customers",
            "by": "month",
            "where": {"item.name": "Chair", "item.quantity": {"min": 2}},
            **PAID,
        },
        f"""select strftime(day, '%Y-%m'), count(distinct person) from lines
            where {PERIOD_CONDITION} and name = 'Chair' and quantity >= 2 group by all""",
    ),
    "How many people start an order, by whether they had bought before?": (
        {"type": "funnel", "steps": ["shop.placed", "shop.paid"], "split": "earlier.shop.paid"},
        f"""select if(exists (from payments p where p.person = o.person and p.t < o.t), 'Had', 'No') || ' “shop.paid” before',
                count(distinct person)
            from orders o where {PERIOD_CONDITION} group by 1""",
    ),
}
REVENUE_BY_PRODUCT_SQL = (
    f"select name, sum(total) from lines where {PERIOD_CONDITION} and currency = getvariable('currency') group by all"
)


@dataclass
class Shop:
    visits: list[Event]
    checkouts: list[Event]
    payments: list[Event]


def random_items(chance: random.Random, most: int) -> list[Json]:
    """An order can have one product on several lines."""
    items = []
    for name in chance.choices(list(PRICES_IN_CENTS), k=chance.randint(1, most)):
        quantity = chance.randint(1, 3)
        cents = PRICES_IN_CENTS[name]
        items.append({"name": name, "quantity": quantity, "price": cents / 100, "total": quantity * cents / 100})
    return items


def generate_shop(chance: random.Random, people: int, most_items: int) -> Shop:
    shop = Shop([], [], [])

    def add(events: list[Event], kind: str, person: int, time: int, data: Json) -> None:
        events.append(Event(f"{kind}-{len(events)}", person, kind, time, time, {"user": f"u{person}"}, data))

    for person in range(people):
        time = OPENING + chance.randrange(SEASON)
        for number in range(chance.choice([1, 1, 2, 3, 5])):
            if time > LAST_START:
                break

            time += chance.randrange(60, 40 * DAY)
            add(shop.visits, "web.visit", person, time, {"source": chance.choice(["ads", "search", "newsletter"])})

            time += chance.randrange(60, 35 * DAY)
            order = f"o{person}-{number}"
            add(shop.checkouts, "shop.placed", person, time, {"order": order})
            if chance.random() < 0.25:
                continue

            time += chance.randrange(60, 9 * DAY)
            items = random_items(chance, most_items)
            amount = round(sum(item["total"] for item in items), 2)
            data = {"order": order, "currency": chance.choice(["EUR", "EUR", "USD"]), "amount": amount}
            add(shop.payments, "shop.paid", person, time, data | {"items": items, "item": {"sku": items[0]["name"]}})
    return shop


def to_row(event: Event, *fields: str) -> Json:
    time = datetime.fromtimestamp(event.time, UTC).isoformat()
    return {"user": event.record, "time": time, **{field: event.data[field] for field in fields}}


def item_rows(shop: Shop, chance: random.Random, repeats_total: bool) -> list[Json]:
    """The rows are in no order. `amount` is either each line's or, on every row, the order's."""
    rows = [
        to_row(payment, "order", "currency")
        | {"product": item["name"], "quantity": item["quantity"], "price": item["price"]}
        | {"amount": payment.data["amount"] if repeats_total else item["total"]}
        for payment in shop.payments
        for item in payment.data["items"]
    ]
    return chance.sample(rows, len(rows))


def import_rows(server: Server, workspace: str, kind: str, rows: list[Json], *flags: str) -> None:
    """Rows with a list are written as JSON Lines, and all others as CSV."""
    file = server.folder / f"{workspace}-{kind}.{'jsonl' if 'items' in rows[0] else 'csv'}"
    with file.open("w", encoding="utf-8", newline="") as out:
        if "items" in rows[0]:
            out.writelines(f"{json.dumps(row)}\n" for row in rows)
        else:
            writer = csv.DictWriter(out, rows[0])
            writer.writeheader()
            writer.writerows(rows)
    mapping = ["--customer", "user=user", "--type-const", kind, "--time", "time", *flags]
    server.run("--workspace", workspace, "signal", "import", str(file), "--history", "--paths", kind.replace(".", "_"), *mapping)


def run_cards(server: Server, workspace: str, cards: list[Json]) -> dict[str, list[Json]]:
    text = json.dumps({"dashboard": "questions", "time_zone": "Europe/Amsterdam", "cards": cards})
    request = {"workspace": workspace, "text": text}
    return {period: server.call("dashboards/run", request | {"period": period})["cards"] for period in PERIODS}


def load_shop(shop: Shop, folder: Path) -> duckdb.DuckDBPyConnection:
    database = load(shop.visits + shop.checkouts + shop.payments, folder / "events.json")
    database.execute('create view lines as select person, day, "order", currency, unnest(items, recursive := true) from payments')
    database.execute("set variable currency = 'EUR'")
    return database


def compare_with_sql(database: duckdb.DuckDBPyConnection, queries: list[str], results: dict[str, list[Json]]) -> list[str]:
    differences = []
    for period, (first_day, last_day) in PERIODS.items():
        database.execute(f"set variable first_day = date '{first_day}'; set variable last_day = date '{last_day}'")
        for number, (query, result) in enumerate(zip(queries, results[period], strict=True), start=1):
            wanted: Rows = without_empty_rows([list(row) for row in database.execute(query).fetchall()])
            # The further questions have their answers in the first column, like the one about products.
            layout = number if number <= 10 else PRODUCT_QUESTION
            found = [[result["error"]]] if result["error"] else without_empty_rows(read_answer(layout, result))
            if not wanted or not agree(found, wanted) or result["warnings"]:
                differences.append(f"{result['title']} ({period}) Expected {wanted}, and found {found} {result['warnings']}")
    return differences


def check_shop(server: Server, seed: int, people: int, most_items: int) -> list[str]:
    chance = random.Random(f"{seed}/{most_items}")
    shop = generate_shop(chance, people, most_items)
    database = load_shop(shop, server.folder)

    offered = [question["card"] for question in json.loads((HERE / "offered.json").read_text(encoding="utf-8"))]
    queries = re.findall(r"^-- \d+\. .*\n([^;]*);", (HERE / "offered.sql").read_text(encoding="utf-8"), re.MULTILINE)
    item_cards = offered + [{"title": title, **card} for title, (card, _) in ITEM_QUESTIONS.items()]
    item_cards[PRODUCT_QUESTION - 1] = json.loads((HERE / "offered_items.json").read_text(encoding="utf-8"))
    item_queries = queries + [query for _, query in ITEM_QUESTIONS.values()]
    item_queries[PRODUCT_QUESTION - 1] = REVENUE_BY_PRODUCT_SQL

    def answers(shape: str, cards: list[Json], payments: list[Json], *flags: str) -> dict[str, list[Json]]:
        workspace = f"{shape}-{seed}-{most_items}"
        import_rows(server, workspace, "web.visit", [to_row(visit, "source") for visit in shop.visits])
        import_rows(server, workspace, "shop.placed", [to_row(checkout, "order") for checkout in shop.checkouts])
        import_rows(server, workspace, "shop.paid", payments, *flags)
        return run_cards(server, workspace, cards)

    listed = answers("orders", item_cards, [to_row(one, "order", "currency", "amount", "items") for one in shop.payments])
    differences = compare_with_sql(database, item_queries, listed)

    for shape, repeats_total in [("lines", False), ("totals", True)]:
        gathered = answers(shape, item_cards, item_rows(shop, chance, repeats_total), "--gather", "order")
        for period in PERIODS:
            pairs = zip(gathered[period], listed[period], strict=True)
            differences += [f"{shape}, {period}: {one} differs from {other}" for one, other in pairs if one != other]

    # A table with a row per order can name only one product.
    if most_items == 1:
        rows = [to_row(one, "order", "currency", "amount") | {"item.sku": one.data["item"]["sku"]} for one in shop.payments]
        differences += compare_with_sql(database, queries, answers("table", offered, rows))
    return [f"seed {seed}, up to {most_items} items: {difference}" for difference in differences]


def find_differences(binary: Path, folder: Path, seed: int, people: int) -> list[str]:
    with Server(binary, folder, 2) as server:
        return [difference for most_items in (1, 5) for difference in check_shop(server, seed, people // 4, most_items)]


if __name__ == "__main__":
    run_comparison(__doc__, find_differences)
