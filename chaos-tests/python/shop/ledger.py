"""Keeps what was sent to the server in DuckDB, and derives each data source from it in SQL."""

import json
from pathlib import Path
from typing import Any

import duckdb
from truth import DAY, Event, Json

# Every field of signal data that a card uses. Each is a variable of the same name, too.
FIELDS = ["amount", "currency", "source", "plan", "quantity", "item.sku"]

# Everything is numbered in the order in which it was done (`seq`), because that decides whom a signal belongs to.
TABLES = f"""
create table sent (
    seq int, record text, visitor text, type text, t bigint, is_history bool, country text, "group" text, "order" text,
    {", ".join(f'"event.{name}" text' for name in FIELDS)});
create table unlinked (seq int, visitor text);
create table erased (customer text);
create table held ("order" text, seq int);
create table migrated (seq int);
create macro local(t) as timezone('Europe/Amsterdam', to_timestamp(t));
create macro number(text) as case when regexp_full_match(text, '-?[0-9]+([.][0-9]+)?') then text::double end;
create macro label(unit, day) as case unit
    when 'day' then strftime(day, '%Y-%m-%d') when 'week' then strftime(day, '%G-W%V') when 'month' then strftime(day, '%Y-%m')
    when 'quarter' then year(day) || '-Q' || quarter(day) end;
"""

# A login gives the visitor's signals to the user. An unlink returns all but those that arrived while the two were one.
SIGNALS = """
create or replace table signals as
with links as (select visitor, arg_min(record, seq) as owner, min(seq) as since from sent where type = 'web.login' group by 1),
owned as (
    select sent.*, case when unlinked.seq is null or sent.seq between since and unlinked.seq
                        then coalesce(owner, record) else record end as customer
    from sent left join links on links.visitor = record left join unlinked on unlinked.visitor = record)
select *, arg_max(country, (t, seq)) over whole as "customer.country", max("group") over whole as "group.welcome.offer"
from owned where customer not in (from erased) window whole as (partition by customer)
"""

# An execution follows the signals of its order, except those that wait for a hold to end. A migration renames every visit.
STAGES = """
select *, dense_rank() over (partition by customer order by placed) as path from (
    select *, min((t, seq)) over execution as placed, "order" as scope,
        case type when 'shop.placed' then if(exists (from migrated), 'ordered', 'open') when 'shop.paid' then 'paid'
                  when 'shop.delivered' then 'delivered' else 'exited: cancelled' end as activity,
        if(min(seq) over execution > (select seq from migrated), 2, 1) as version,
        not bool_or(type in ('shop.delivered', 'shop.cancelled')) over execution as is_open
    from signals where "order" is not null and type <> 'shop.refunded'
        and not exists (from held where held."order" = signals."order" and held.seq < signals.seq)
    window execution as (partition by "order"))
"""


def touchpoints(gap: int) -> str:
    """Applies the path definition. A longer gap than this starts a new path."""
    return f"""
    select *, 1 + count(*) filter (pause > {gap}) over (partition by customer order by t, seq) as path, customer as scope,
        0 as version, false as is_open
    from (
        select *, t - lag(t) over (partition by customer order by t, seq) as pause from (
            select *, case when type = 'web.visit' then if("event.source" = 'ads', 'advert', 'visit')
                           when type = 'web.login' then type when type = 'shop.paid' then 'paid'
                           when type = 'shop.refunded' then 'refunded' end as activity
            from signals)
        where activity is not null)"""


def source(rows: str, merge_repeats: bool = False) -> str:
    """Adds what cards need to a source's rows. A variable is carried forward within its `scope`."""
    carried = ", ".join(
        f"""last_value("event.{name}" ignore nulls) over (partition by scope order by t, seq) as "then.{name}",
        last_value(if("event.{name}" is null, null, seq) ignore nulls)
            over (partition by customer, path order by t, seq) as "origin.{name}" """
        for name in FIELDS
    )
    newest = ", ".join(f"""arg_max_null("then.{name}", (t, seq)) over path as "newest.{name}" """ for name in FIELDS)
    return f"""
    with carried as (select *, customer || '/' || path as id, {carried} from ({rows})),
    kept as (
        select *, {newest} from carried window path as (partition by id)
        qualify not {merge_repeats} or activity is distinct from lag(activity) over (partition by id order by t, seq))
    select *, row_number() over ordered as n, lead(t) over ordered - t as wait, min(t) over path as began,
        max(t) over path - min(t) over path as duration,
        arg_min(activity, (t, seq)) over path as first, arg_max(activity, (t, seq)) over path as last
    from kept window path as (partition by id), ordered as (partition by id order by t, seq)"""


SOURCES = {
    "of_signals": source("select *, type as activity, 1 as path, customer as scope, 0 as version, true as is_open from signals"),
    "of_stages": source(STAGES),
    "of_paths": source(touchpoints(30 * DAY), merge_repeats=True),
    "of_paths_with_repeats": source(touchpoints(30 * DAY)),
    "of_endless_paths": source(touchpoints(10_000 * DAY)),
}


class Ledger:
    def __init__(self, folder: Path) -> None:
        self.file = folder / "sent.json"
        self.database = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
        self.database.execute(TABLES)
        self.answers: dict[str, list[tuple[Any, ...]]] = {}
        self.seq = 0

    def rows(self, query: str) -> list[tuple[Any, ...]]:
        if query not in self.answers:
            self.answers[query] = self.database.execute(query).fetchall()
        return self.answers[query]

    def column(self, query: str) -> list[Any]:
        return [row[0] for row in self.rows(query)]

    def next(self) -> int:
        self.seq += 1
        return self.seq

    def add(self, events: list[tuple[Event, bool, str | None]]) -> None:
        """Records signals, each with whether it was imported as history, and the group that its customer was given."""
        rows: list[Json] = []
        for event, is_history, group in events:
            data = {**event.data, "item.sku": event.data.get("item", {}).get("sku")}
            rows.append(
                {f"event.{name}": None if data.get(name) is None else str(data[name]) for name in FIELDS}
                | {"seq": self.next(), "record": event.record, "visitor": event.identifiers.get("visitor"), "t": event.time}
                | {"type": event.type, "is_history": is_history, "group": group, "order": data.get("order")}
                | {"country": event.attributes.get("country")}
            )
        self.file.write_text(json.dumps(rows))
        columns = {name: kind for name, kind, *_ in self.rows("describe sent")}
        self.run(f"insert into sent from read_json(?, columns = {columns})", str(self.file))

    def run(self, statement: str, *values: object) -> None:
        self.answers.clear()
        self.database.execute(statement, values)

    def derive(self) -> None:
        self.run(SIGNALS)
        for name, query in SOURCES.items():
            self.run(f"create or replace table {name} as {query}")
