"""Reads exports as an analyst would. Takes a JSON request on stdin and prints JSON.

{"rows": FILE} prints the rows of one file. {"directory": DIR, "format": FORMAT} loads every file called TABLE-*.FORMAT into
DuckDB, keeps the latest version of each row, and computes the metrics of `sojourn journey report`.
"""

import json
import sys
from typing import Any

import duckdb
import openpyxl

READERS = {
    "csv": "read_csv(?, union_by_name = true, types = {'customer': 'VARCHAR'})",
    "jsonl": "read_json(?, union_by_name = true)",
    "parquet": "read_parquet(?, union_by_name = true)",
}
KEYS = {"signals": "row_id", "visits": "execution_id, visit", "executions": "execution_id"}


def query(db: duckdb.DuckDBPyConnection, sql: str, *parameters: str) -> list[Any]:
    rows = db.execute(f"select to_json(row) from ({sql}) row", parameters).fetchall()
    return [json.loads(row) for (row,) in rows]


def rows(path: str) -> list[Any]:
    kind = path.rsplit(".", 1)[1]
    if kind != "xlsx":
        return query(duckdb.connect(), f"from {READERS[kind]}", path)
    header, *cells = openpyxl.load_workbook(path, data_only=True).worksheets[0].values
    return [dict(zip(map(str, header), row, strict=True)) for row in cells]


def report(directory: str, kind: str) -> dict[str, Any]:
    db = duckdb.connect()
    repeated = 0
    for table, key in KEYS.items():
        db.execute(f"create table loaded as from {READERS[kind]}", [f"{directory}/{table}-*.{kind}"])
        # A row may come again only in a later export, and only if it has changed.
        for duplicates in (
            f"select {key} from loaded group by {key}, exported_at having count(*) > 1",
            "select * exclude (exported_at) from loaded group by all having count(*) > 1",
        ):
            repeated += len(query(db, duplicates))
        latest = f"row_number() over (partition by {key} order by exported_at desc) = 1"
        db.execute(f"create table {table} as from loaded qualify {latest}; drop table loaded")
    (totals,) = query(
        db,
        """select count(*) as started, count(*) filter (ended_at is null) as active,
            (select count(next_stage) from visits) as moves,
            (select count(*) from visits where left_by = 'override') as overrides
        from executions""",
    )
    return {
        **totals,
        "repeated": repeated,
        "signals": [row["signal_id"] for row in query(db, "select signal_id from signals order by all")],
        "stages": query(
            db,
            """select stage, count(*) filter (state != 'left') as here, count(*) as entered,
                count(left_at) as completed, avg(duration_s::double) as mean_seconds
            from visits group by stage""",
        ),
        "flows": query(
            db,
            """select stage as "from", next_stage as "to", count(*) as count
            from visits where next_stage is not null group by all""",
        ),
        "outcomes": query(
            db,
            """select status, outcome, stage, count(*) as count
            from executions where ended_at is not null group by all""",
        ),
    }


if __name__ == "__main__":
    request = json.load(sys.stdin)
    result = rows(request["rows"]) if "rows" in request else report(request["directory"], request["format"])
    json.dump(result, sys.stdout, default=str)
