"""Computes the cards of `trial dashboard` with DuckDB, and prints the time taken and the numbers to compare."""

import json
import sys
import time

import duckdb

CARDS = {
    "totals": """
        select count(*), median(duration), quantile_cont(duration, 0.95) from
        (select max(t) - min(t) as duration from events group by customer)""",
    "revenue": """
        select sum(amount), avg(amount) from
        (select arg_max(amount, t) as amount from events where amount is not null group by customer)""",
    "by activity": """
        select activity, count(*), count(distinct customer) from events group by all order by 1""",
    "by week": """
        select date_trunc('week', make_timestamp(t)), activity, count(*), count(distinct customer)
        from events group by all""",
    "funnel": """
        with a as (select customer, min(t) t from events where activity = 'web.visited' group by 1),
        b as (select customer, min(e.t) t from events e join a using (customer)
              where activity = 'shop.added' and e.t > a.t group by 1),
        c as (select customer from events e join b using (customer)
              where activity = 'shop.paid' and e.t > b.t group by 1)
        select (select count(*) from c), (select count(*) from b), (select count(*) from a)""",
    "cohorts": """
        select cohort, date_diff('month', cohort, month), count(distinct customer) from
        (select customer, date_trunc('month', make_timestamp(t)) as month,
                date_trunc('month', make_timestamp(min(t) over (partition by customer))) as cohort from events)
        group by all""",
    "by country": """
        select country, count(*), count(*) filter (paid), sum(amount) from
        (select arg_max(country, t) as country, bool_or(activity = 'shop.paid') as paid, arg_max(amount, t) as amount
         from events group by customer) group by all""",
    "steps": """
        select activity, following, count(*), median(wait) from
        (select activity, lead(activity) over w as following, lead(t) over w - t as wait
         from events window w as (partition by customer order by t)) group by all""",
}


def main() -> None:
    database = duckdb.connect()
    database.execute("create table events as select * from read_csv(?)", [sys.argv[1]])
    times = []
    for _ in range(3):
        start = time.monotonic()
        rows = {name: database.execute(query).fetchall() for name, query in CARDS.items()}
        times.append(time.monotonic() - start)
    numbers = [int(rows[name][0][0]) for name in ("totals", "revenue", "funnel")]
    print(json.dumps({"seconds": sorted(times)[1], "numbers": numbers}))


if __name__ == "__main__":
    main()
