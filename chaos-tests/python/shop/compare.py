"""Compares a server's cards, and the records that their numbers open, with the expected ones."""

import json
import math
import random
import re
from collections.abc import Callable
from dataclasses import dataclass

from expected import Cell, Table, days, earlier, expect
from ledger import Ledger
from server import Server
from truth import DAY, HOUR, Json

SOURCES = {"paths": "definition", "stages_of": "journey", "messages": "messages"}


def is_close(found: float | None, wanted: float | None) -> bool:
    """Servers round sums and means to six decimals."""
    return found == wanted if found is None or wanted is None else math.isclose(found, wanted, rel_tol=1e-7, abs_tol=2e-6)


def labels(card: Json, result: Json) -> tuple[list[str], list[str]]:
    """Returns the labels that the expected table has for a card's rows and columns."""
    rows, columns = [row["heading"]["label"] for row in result["rows"]], [column["label"] for column in result["columns"]]

    def numbered(names: list[str], count: int) -> list[str]:
        return [str(number) for number in range(count)] + names[count:]

    match card["type"]:
        case "funnel" if "split" in card or "by" in card:
            return rows, numbered(columns, len(card["steps"]))
        case "funnel":
            return numbered(rows, len(card["steps"])), columns
        case "time_to_convert":
            return [lower_bound(row) for row in rows], columns
        case "cohort":
            return rows, ["Size", *numbered([], len(columns) - 1)]
        case "attribution":
            return rows, numbered([], len(columns))
        case "emails":
            return rows, columns
    return rows, columns if "split" in card else ["All"]


def as_plain_numbers(card: Json) -> Json:
    """These cards check how amounts are counted, in all currencies at once. A suffix says that they are not money."""
    has_sums = "variable" in card or "terms" in card
    has_currency = isinstance(card.get("unit"), dict) and "currency" in card["unit"]
    return card | {"unit": {"suffix": "points"}} if has_sums and not has_currency else card


def lower_bound(label: str) -> str:
    if bound := re.match(r"(\d+) (min|h|d)", label):
        return str(int(bound[1]) * {"min": 60, "h": HOUR, "d": DAY}[bound[2]])
    return "0" if label.startswith("Under") else label


@dataclass
class Link:
    """What clicking a number asks for, and the paths that it should list."""

    place: str
    request: Json
    paths: list[str]
    # For a sum, its property and value.
    total: tuple[str, float] | None = None


class Checker:
    def __init__(self, server: Server, ledger: Ledger, seed: int, sample: int) -> None:
        self.server, self.ledger, self.sample = server, ledger, sample
        self.random = random.Random(seed)
        self.differences: list[str] = []
        self.numbers = self.lists = 0

    def equal(self, place: str, found: object, wanted: object) -> None:
        if found != wanted:
            self.differences.append(f"{place}: expected {wanted}, found {found}")

    def number(self, place: str, found: float | None, wanted: float | None) -> None:
        self.numbers += 1
        if not is_close(found, wanted):
            self.equal(place, found, wanted)

    def dashboard(
        self, moment: str, cards: dict[str, Json], filters: Json, compute: Callable[[Ledger, Json, Json], Table] = expect
    ) -> None:
        """Checks these cards, with these values selected in the dashboard's filters."""
        file = {
            "dashboard": "shop",
            "time_zone": "Europe/Amsterdam",
            "filters": [{"title": name, "by": name} for name in filters],
            "cards": [{"title": title, **as_plain_numbers(card)} for title, card in cards.items()],
        }
        selected = [{"title": name, "values": values} for name, values in filters.items()]
        response = self.server.call("dashboards/run", {"text": json.dumps(file), "filters": selected})
        for name, menu in zip(filters, response["filters"], strict=True):
            values = self.ledger.column(f"""select distinct "{name}" from signals where "{name}" is not null order by 1""")
            self.equal(f"{moment}: the menu of {name}", [value for value in menu["values"] if value], values)
        links: list[Link] = []
        for (title, card), result in zip(cards.items(), response["cards"], strict=True):
            place = f"{moment}: {title}"
            if result["error"]:
                self.equal(place, result["error"], "no error")
                continue
            table = compute(self.ledger, card, filters)
            before = compute(self.ledger, card | {"period": earlier(card["period"])}, filters) if "compare" in card else None
            if not filters and not any(cell.value for cell in table.cells.values()):
                self.differences.append(f"{place}: the shop is too small to give this card a number")
            for pattern in table.warnings:
                if not any(re.search(pattern, warning) for warning in result["warnings"]):
                    self.equal(f"{place}: warnings", result["warnings"], pattern)
            found = self.card(place, card, result, table, before)
            links += self.random.sample(found, min(self.sample, len(found)))
        self.open(links)

    def card(self, place: str, card: Json, result: Json, table: Table, before: Table | None) -> list[Link]:
        """Checks every cell of a card, and returns its links."""
        links: list[Link] = []
        source = {key: card[name] for name, key in SOURCES.items() if name in card}
        source |= {"messages": True} if card["type"] == "emails" else {}

        def check(place: str, found: Json, wanted: Cell, config: str, term_config: str, measured: Json = card) -> None:
            self.number(place, found.get("value"), wanted.value)
            for name, paths in (("records", wanted.records or []), ("base", wanted.base or [])):
                records = found.get(name, {"count": 0})
                self.equal(f"{place}: the number of {name}", int(records.get("count", len(paths))), len(paths))
                if "condition" in records:
                    query = json.loads(records.get("config") or config)
                    query |= {"filter": [*query.get("filter", []), json.loads(records["condition"])], "cases_top": 100_000}
                    links.append(Link(f"{place}: {name}", {**source, "report": "cases", "config": json.dumps(query)}, paths))
                    is_revenue = card["type"] == "emails" and query["filter"][-1]["cell"]["metric"] == "value"
                    if measured.get("metric") == "sum" or is_revenue or "converted_with_value" in records["condition"]:
                        links[-1].total = measured["variable"].removeprefix("vars."), found["value"]
            for term, cell in zip(result["terms"] if wanted.terms else [], found["terms"], strict=True):
                check(
                    f"{place}: {term['name']}",
                    cell,
                    wanted.terms[term["name"]],
                    term[term_config],
                    "",
                    card["terms"][term["name"]],
                )

        rows, columns = labels(card, result)
        for row, shown in zip(rows, result["rows"], strict=True):
            for column, found in zip(columns, shown["cells"], strict=True):
                at = f"{place} [{row}, {column}]"
                wanted = table.cells.get((row, column)) or table.empty(column)
                check(at, found, wanted, result["config"], "config")
                if before is None:
                    continue
                counterpart = self.counterpart(card, row)
                if counterpart is None:
                    self.equal(f"{at}: previous", found.get("previous"), None)
                    continue
                previous = before.cells.get((counterpart, column)) or before.empty(column)
                check(
                    f"{at}: previous",
                    found.get("previous", {"terms": []}),
                    previous,
                    result["comparison"]["config"],
                    "previous_config",
                )
                self.number(f"{at}: change", found.get("change"), change(wanted.value, previous.value))
        needed = table.cells | (before.cells if before and card.get("by") != "day" else {})
        for (row, column), cell in needed.items():
            is_running_total = column == "Cumulative"
            if cell.value and not is_running_total and (row not in rows or column not in columns):
                self.equal(f"{place} [{row}, {column}]", "no such cell", cell.value)
        return links

    def counterpart(self, card: Json, row: str) -> str | None:
        """The row of the earlier period that a row is compared with. Days are aligned by position, and groups by value."""
        if card.get("by") != "day" or row == "All":
            return row
        first, last = days(earlier(card["period"]))
        day = first + (days(f"{row}..{row}")[0] - days(card["period"])[0])
        return str(day) if day <= last else None

    def open(self, links: list[Link]) -> None:
        for start in range(0, len(links), 50):
            part = links[start : start + 50]
            results = self.server.call("paths/reports", {"reports": [link.request for link in part]})["results"]
            for link, result in zip(part, results, strict=True):
                self.lists += 1
                if result["error"]:
                    self.equal(link.place, result["error"], "no error")
                    continue
                cases = json.loads(result["response"]["report"])["cases"]
                found = [f"{case['case'].split(' (')[0]}/{case['path']}" for case in cases]
                if link.total:
                    name, total = link.total
                    self.number(f"{link.place}: the sum of the rows", sum(float(case["vars"][name]) for case in cases), total)
                if sorted(found) != sorted(link.paths):
                    missing, extra = sorted(set(link.paths) - set(found)), sorted(set(found) - set(link.paths))
                    self.differences.append(f"{link.place}: the list lacks {missing[:5]} and should not have {extra[:5]}")


def change(value: float | None, previous: float | None) -> float | None:
    if value is None or previous is None:
        return None
    return (value - previous) / abs(previous) if previous else None if value else 0
