"""Computes a card's table in SQL from the ledger, by the rules in the manual."""

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import date, timedelta
from itertools import pairwise

from ledger import Ledger
from truth import DAY, HOUR, Json

UNITS = ("day", "week", "month", "quarter")
BINS = [0, 60, 300, 900, *(n * HOUR for n in (1, 3, 6, 12)), *(n * DAY for n in (1, 2, 3, 7, 14, 30, 60, 90, 180, 365))]
# The credit of touch number `k` of `touches`, whose channel has `same` of them, among `channels` different ones.
MODELS = {
    "first_touch": "(k = 1)::int",
    "last_touch": "(k = touches)::int",
    "linear": "1 / touches",
    "position_40_20_40": "case when touches <= 2 then 1 / touches when k in (1, touches) then 0.4 else 0.2 / (touches - 2) end",
    "decay_half_per_step": "pow(2, k - 1) / (pow(2, touches) - 1)",
    "shapley": "1 / channels / same",
}


@dataclass
class Cell:
    """A value and the paths behind it, each written as `CUSTOMER/NUMBER`."""

    value: float | None
    records: list[str] | None = None
    base: list[str] | None = None
    terms: dict[str, "Cell"] = field(default_factory=dict)


@dataclass
class Table:
    """Cells by the labels of their row and column. A card may show further cells, which must equal `empty`."""

    cells: dict[tuple[str, str], Cell]
    empty: Callable[[str], Cell] = lambda column: Cell(0)
    # Patterns that the warnings must match: a sum says how many events have no amount, and how many have other text.
    warnings: list[str] = field(default_factory=list)


def count(records: list[str] | None) -> Cell:
    return Cell(len(records or []), records)


def share(records: list[str] | None, base: list[str] | None) -> Cell:
    return Cell(len(records or []) / len(base) if base else None, records, base)


def listed(value: object) -> list[object]:
    return value if isinstance(value, list) else [value]


def one_of(column: str, values: object) -> str:
    if values is None:
        return "true"
    return f"{column} in ({', '.join(repr(str(value)) for value in listed(values))})"


def seconds(text: str) -> int:
    return int(text[:-1]) * {"h": HOUR, "d": DAY}[text[-1]]


def column(name: str, variables: str = "then") -> str:
    """The column of a property. `variables` says which value a variable has: the one `then`, or the path's `newest`."""
    if name.startswith(("event.", "customer.", "group.")):
        return f'"{name}"'
    return f'"{variables}.{name.removeprefix("vars.")}"'


def holds(conditions: list[Json], variables: str = "then") -> str:
    tests = ["true"]
    for name, wanted in (item for condition in conditions for item in condition.items()):
        value = column(name, variables)
        if isinstance(wanted, dict):
            tests.append(f"number({value}) between {wanted.get('min', -1e18)} and {wanted.get('max', 1e18)}")
        else:
            tests.append(one_of(f"coalesce({value}, '')", ["" if each is None else each for each in listed(wanted)]))
    return " and ".join(tests)


def matches(step: object) -> str:
    if isinstance(step, dict):
        return f"{one_of('activity', step.get('is'))} and {holds([step.get('where', {})])}"
    return one_of("activity", step)


def days(period: str) -> tuple[date, date]:
    first, last = period.split("..")
    return date.fromisoformat(first), date.fromisoformat(last)


def within(time: str, card: Json) -> str:
    return "local({})::date between '{}' and '{}'".format(time, *days(card["period"])) if "period" in card else "true"


def earlier(period: str) -> str:
    """The period that `compare: previous` means."""
    first, last = days(period)
    end, after = first - timedelta(1), last + timedelta(1)
    if first.day == after.day == 1:
        year, month = divmod(2 * (first.year * 12 + first.month) - (after.year * 12 + after.month) - 1, 12)
        return f"{date(year, month + 1, 1)}..{end}"
    return f"{end - (last - first)}..{end}"


def table_of(card: Json, repeats: bool) -> str:
    if "paths" in card:
        return "of_paths_with_repeats" if repeats else "of_paths"
    return "of_stages" if "stages_of" in card else "of_signals"


def amounts(table: str, variable: str, counted: str) -> str:
    """Adds each event's `amount`: its own if its activity ever has one, or else the path's, unless that has been counted."""
    if variable.startswith("event."):
        return f"(select *, number({column(variable)}) as amount from {table})"
    own, origin = column(variable, "event"), column(variable, "origin")
    decides = "id, activity" if table == "of_stages" else "activity"
    return f"""(
        select *, number(case when carries then {own} when {origin} is not null and
            count(*) filter ({counted} and (not carries or {own} is not null)) over (partition by id, {origin} order by n) = 1
            then {column(variable)} end) as amount
        from (select *, count({own}) over (partition by {decides}) > 0 as carries from {table}))"""


def axis(by: str | None, variables: str) -> str:
    if by is None:
        return "''"
    if by.removeprefix("begun_") in UNITS:
        return f"label('{by.removeprefix('begun_')}', local({'began' if by.startswith('begun_') else 't'}))"
    if by == "version":
        return "'Version ' || version"
    return by if by in ("activity", "first", "last") else f"coalesce({column(by, variables)}, 'Not set')"


def goals(card: Json) -> str:
    return one_of("activity", card.get("goals", "delivered" if "stages_of" in card else "paid"))


def pivot(ledger: Ledger, card: Json, where: list[Json]) -> Table:
    metric, variable = card.get("metric", "paths"), card.get("variable", "amount")
    by, split = card.get("by"), card.get("split")
    names = [name for name in (by, split, variable, *(name for condition in where for name in condition)) if name]
    is_of_events = "activities" in card or any(name == "activity" or name.startswith("event.") for name in names)
    counts_events = metric == "events" or (metric in ("sum", "mean") and is_of_events)
    variables = "then" if counts_events else "newest"
    counted = one_of("activity", card.get("activities"))
    table = table_of(card, repeats=metric not in ("wait", "duration"))
    if counts_events:
        rows, once = amounts(table, variable, counted), "true"
    else:
        rows, once = f"(select *, number({column(variable, 'newest')}) as amount from {table})", "is_first"
    has_dropped_off = "wait is null and not converted" + (" and not is_open" if "stages_of" in card else "")
    value, behind = {
        "paths": ("count(distinct id)", "true"),
        "customers": ("count(distinct customer)", "true"),
        "events": ("count(*)", "true"),
        "drop_offs": (f"count(*) filter ({has_dropped_off})", has_dropped_off),
        "conversion": ("count(distinct id) filter (converted) / count(distinct id)", "converted"),
        "wait": ("median(wait)", "wait is not null"),
        "duration": ("median(duration) filter (is_first)", "true"),
        "sum": (f"coalesce(sum(amount) filter ({once}), 0)", "amount is not null"),
        "mean": (f"avg(amount) filter ({once})", "amount is not null"),
    }[metric]
    selected = f"{counted} and {holds(where, variables)} and {within('t' if 'period_of' in card else 'began', card)}"
    found = ledger.rows(f"""
        with counted as (select *, id in (select id from {table} where {goals(card)}) as converted from {rows} where {selected}),
        placed as (
            select *, row_number() over (partition by r, c, id) = 1 as is_first from counted,
                unnest([{axis(by, variables)}, 'All']) as down(r), unnest([{axis(split, variables)}, 'All']) as across(c))
        select r, c, {value}, list(distinct id) filter ({behind}), list(distinct id) from placed
        where r <> '' and c <> '' group by r, c""")
    cells = {(r, c): Cell(value, records, base if metric == "conversion" else None) for r, c, value, records, base in found}
    result = Table(cells, lambda _: Cell(None if metric in ("conversion", "wait", "duration", "mean") else 0))
    if variable.startswith("event."):
        own = column(variable)
        [numbers] = ledger.rows(
            f"select count(*) - count({own}), count({own}) - count(number({own})) from {table} where {selected}"
        )
        result.warnings = [
            rf"^{n} events? .*{words}" for n, words in zip(numbers, ("no value", "not a number"), strict=True) if n
        ]
    return result


def formula(ledger: Ledger, card: Json, where: list[Json]) -> Table:
    terms = {name: pivot(ledger, card | term, [*where, term.get("where", {})]) for name, term in card["terms"].items()}

    def cell(key: tuple[str, str]) -> Cell:
        cells = {name: term.cells.get(key, term.empty(key[1])) for name, term in terms.items()}
        values = ", ".join(f"{'null' if cell.value is None else cell.value}::double as {name}" for name, cell in cells.items())
        query = f"select if(isfinite(result), result, null) from (select {card['formula']} as result from (select {values}))"
        return Cell(ledger.column(query)[0], terms=cells)

    return Table({key: cell(key) for term in terms.values() for key in term.cells}, lambda _: cell(("", "")))


def attempts(card: Json, where: list[Json], each: str = "s0.id") -> str:
    """Tries every way to take a funnel's steps, and keeps for each path the earliest of those that get furthest."""
    steps, split = card["steps"], card.get("split", "")
    table = table_of(card, repeats=not card.get("strict"))
    value = column(split) if "." in split else "null"
    limits = [None, *card.get("step_windows", [None] * len(steps))]
    joins = f"(select *, {value} as value from {table} where {matches(steps[0])} and {holds(where)}) s0"
    for k in range(1, len(steps)):
        joins += f" left join (select id, n, t, {value} as value from {table} where {matches(steps[k])}) s{k}"
        joins += f" on s{k}.id = s0.id and s{k}.n {'= 1 +' if card.get('strict') else '>'} s{k - 1}.n"
        joins += f" and s{k}.t - s0.t <= {seconds(card['window'])}" if "window" in card else ""
        joins += f" and s{k}.t - s{k - 1}.t <= {seconds(limit)}" if (limit := limits[k]) else ""
    values, times, numbers = ([f"s{k}.{name}" for k in range(len(steps))] for name in ("value", "t", "n"))
    at = card.get("split_at", "first")
    # By default, later steps supply the value only if no first step has one.
    fallbacks = [f"if(count(s0.value) over () = 0, {later}, null)" for later in values[1:]]
    chosen = [values[0], *fallbacks] if at == "first" else values[::-1] if at == "last" else [values[at - 1]]
    group = f"coalesce({', '.join(chosen)}, 'Not set')" if "." in split else axis(split or None, "then")
    group = f"label('{card['by']}', local(s0.t))" if "by" in card else group
    # The only windows that are still open are those of decades.
    has_time = "step_windows" not in card and ("window" not in card or seconds(card["window"]) > 10_000 * DAY)
    return f"""(
        select s0.id, {group} as g, [{", ".join(times)}] as times, list_count(times) as reached,
            s0.is_open and {has_time} as has_time
        from {joins} where {within("s0.t", card)}
        qualify row_number() over (partition by {each} order by reached desc, {", ".join(numbers)}) = 1)"""


def funnel(ledger: Ledger, card: Json, where: list[Json]) -> Table:
    """Steps are labelled by their numbers, from 0."""
    last, has_window = len(card["steps"]), "window" in card or "step_windows" in card
    waiting = "Still in time" if has_window else "In progress" if "stages_of" in card else "No further yet"
    is_waiting = "true" if waiting == "No further yet" else "has_time"
    cells: dict[tuple[str, str], Cell] = {}

    def add_stopped(row: str, in_progress: list[str] | None, lost: list[str] | None) -> None:
        cells[row, waiting] = count(in_progress)
        if waiting != "No further yet":
            cells[row, "Dropped off"] = count(lost)

    if "split" in card or "by" in card:
        reads_first_step = card.get("split_at", "first") in ("first", 1)
        groups = attempts(card, where, "s0.id, g" if "by" in card else "s0.id, s0.value" if reads_first_step else "s0.id")
        for row, in_progress, lost, *steps in ledger.rows(f"""
            select r, list(id) filter (reached < {last} and {is_waiting}),
                list(id) filter (reached < {last} and not {is_waiting}),
                {", ".join(f"list(id) filter (reached > {k})" for k in range(last))}
            from (select *, g as r from {groups} union all select *, 'All' from {attempts(card, where)}) group by r"""):
            cells |= {(row, str(k)): count(records) for k, records in enumerate(steps)}
            cells[row, "Conversion rate"] = share(steps[-1], steps[0])
            add_stopped(row, in_progress, lost)
        return Table(cells, lambda column: Cell(None if column == "Conversion rate" else 0))
    for k, everybody, reached, in_progress, lost, median in ledger.rows(f"""
        select k, list(id), list(id) filter (reached > k), list(id) filter (reached = k + 1 and {is_waiting}),
            list(id) filter (reached = k + 1 and not {is_waiting}), median(times[k + 1] - times[k])
        from {attempts(card, where)}, range({last}) as steps(k) group by k"""):
        cells[str(k), "Reached"] = count(reached)
        cells[str(k), "Of first step"] = share(reached, everybody)
        cells[str(k), "Median time from previous step"] = Cell(median, reached if k else None)
        if k + 1 < last:
            add_stopped(str(k), in_progress, lost)
    return Table(cells, lambda _: Cell(None))


def time_to_convert(ledger: Ledger, card: Json, where: list[Json]) -> Table:
    """Bins are labelled by their lower bounds, in seconds."""
    cells: dict[tuple[str, str], Cell] = {}
    bins = ", ".join(f"('{low}', {low}, {high})" for low, high in pairwise([*BINS, 10**12]))
    for row, inside, so_far, everybody, median in ledger.rows(f"""
        select r, list(id) filter (took >= low and took < high), list(id) filter (took < high), list(id), median(took)
        from (select id, times[-1] - times[1] as took from {attempts(card, where)} where took is not null),
            (values {bins}, ('All', 0, 1e12)) as bins(r, low, high) group by r"""):
        cells[row, "Converted"] = count(inside)
        cells[row, "Share"] = share(inside, everybody)
        cells[row, "Cumulative"] = Cell(None) if row == "All" else share(so_far, everybody)
        cells[row, "Median time"] = Cell(median, everybody) if row == "All" else Cell(None)
    return Table(cells)


def cohort(ledger: Ledger, card: Json, where: list[Json]) -> Table:
    """Columns are labelled `Size`, and then by their numbers."""
    unit = card.get("by", "week")
    table = "of_endless_paths" if "paths" in card and card.get("of") != "paths" else table_of(card, repeats=True)
    if card.get("metric") == "conversion":
        returns = f"e.n >= m.n and {goals(card)} qualify row_number() over (partition by e.id order by e.n) = 1"
    else:
        returns = f"e.n > m.n and {matches(card['return'])}" if "return" in card else "e.n >= m.n"
    cells: dict[tuple[str, str], Cell] = {}
    for row, k, members, active, base in ledger.rows(f"""
        with members as (
            select id, min(n) as n, date_trunc('{unit}', local(min(t))) as cohort from {table}
            where {matches(card.get("start"))} and {holds(where)} group by id having {within("min(t)", card)}),
        returned as (
            select id, date_diff('{unit}', cohort, date_trunc('{unit}', local(t))) as k
            from members m join {table} e using (id) where {returns}),
        grid as (
            select *, (id, k) in (select (id, k) from returned) as is_active,
                date_diff('{unit}', cohort, (select date_trunc('{unit}', local(max(t))) from {table})) - k as age
            from members, range({card.get("periods", 8) + 1}) as periods(k)),
        placed as (
            select *, age > 0 or age = 0 and (r <> 'Average' or max(age) over (partition by k) = 0) as counts
            from grid, unnest([label('{unit}', cohort), 'Average']) as down(r))
        select r, k, list(id), list(id) filter (counts and is_active), list(id) filter (counts) from placed group by r, k"""):
        cells[row, "Size"] = count(members)
        cells[row, str(k)] = share(active, base)
    return Table(cells, lambda column: Cell(0 if column == "Size" else None))


def attribution(ledger: Ledger, card: Json, where: list[Json]) -> Table:
    """Columns are labelled by their numbers: 0 for conversions, and 1 for their value."""
    table = table_of(card, repeats=True)
    channel = column(card["channel"], "event") if "channel" in card else "activity"
    cells: dict[tuple[str, str], Cell] = {}
    for row, conversions, value, records, with_value in ledger.rows(f"""
        with goals as (
            select *, lag(n, 1, 0) over (partition by id order by n) as previous
            from {amounts(table, card["variable"], goals(card))} where {goals(card)}),
        conversions as (
            select id, n, t, amount, previous from goals where {holds(where)} and {within("t", card)}),
        touched as (
            select id, c.n, c.amount, {channel} as channel, row_number() over (partition by id, c.n order by e.n) as k,
                count(*) over path as touches, count(distinct channel) over path as channels,
                count(*) over (partition by id, c.n, channel) as same
            from conversions c join {table} e using (id)
            where e.n > previous and e.n {"<=" if "channel" in card else "<"} c.n
                and c.t - e.t <= {seconds(card.get("window", "9999d"))}
                and channel is not null and {one_of("activity", card.get("channels"))}
            window path as (partition by id, c.n)),
        credits as (
            select id, amount, channel, {MODELS[card.get("model", "linear")]} as credit from touched
            union all select id, amount, 'No channel', 1 from conversions anti join touched using (id, n)
            union all select id, amount, 'All', 1 from conversions)
        select channel, sum(credit), coalesce(sum(credit * amount), 0), list(distinct id),
            list(distinct id) filter (amount is not null)
        from credits where credit > 0 group by channel"""):
        cells[row, "0"] = Cell(conversions, records)
        cells[row, "1"] = Cell(value, with_value)
    return Table(cells)


def expect(ledger: Ledger, card: Json, filters: Json) -> Table:
    kinds = {"funnel": funnel, "time_to_convert": time_to_convert, "cohort": cohort, "attribution": attribution}
    compute = formula if "formula" in card else kinds.get(card["type"], pivot)
    return compute(ledger, card, [card.get("where", {}), filters])
