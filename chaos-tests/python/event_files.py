"""Writes one event log as other programs save it, and checks that Sojourn reads the same events from every file.

Reads {"sojourn": PROGRAM, "folder": DIRECTORY} from stdin.
"""

import gzip
import io
import json
import lzma
import subprocess
import sys
import zipfile
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any

import duckdb
import openpyxl
import pyarrow as pa
import pyarrow.parquet as pq

INPUT = json.load(sys.stdin)
SOJOURN, FOLDER = INPUT["sojourn"], Path(INPUT["folder"])
STEPS = ["Trial", "Заказ; «1»", 'Pro+ "x", y']
START = datetime(2026, 3, 1, 9, 30, 15)
ROWS = [(f"00{n % 3}", STEPS[n // 3], START + timedelta(days=n, hours=n)) for n in range(8)]
COLUMNS = ["--customer", "user=user", "--type", "step", "--time", "time"]


def run(*args: str | Path, stdin: bytes = b"", code: int = 0) -> subprocess.CompletedProcess[bytes]:
    done = subprocess.run([SOJOURN, *args], input=stdin, capture_output=True, cwd=FOLDER, check=False)
    assert done.returncode == code, (args, done.returncode, done.stderr.decode())
    return done


def events(name: str, flags: Sequence[str] = COLUMNS, stdin: bytes = b"") -> Any:
    return json.loads(run("path", "report", name, *flags, "--report", "journeys,dfg,summary", stdin=stdin).stdout)


def refused(name: str, content: bytes, expected: str) -> None:
    (FOLDER / name).write_bytes(content)
    error = run("path", "report", name, *COLUMNS, code=1).stderr.decode()
    assert expected in error, (name, error)


def zipped(files: dict[str, bytes]) -> bytes:
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return out.getvalue()


def workbook(rows: Sequence[Sequence[object]], cover: bool = False, epoch_1904: bool = False) -> bytes:
    book = openpyxl.Workbook()
    if epoch_1904:
        book.epoch = datetime(1904, 1, 1)
    sheet = book.active
    if cover:
        sheet.append(["Quarterly report"])
        sheet = book.create_sheet("Events")
        sheet.append(["Exported on Monday"])
        sheet.append([])
    for row in rows:
        sheet.append(row)
    out = io.BytesIO()
    book.save(out)
    return out.getvalue()


def parquet(time: pa.DataType, **options: Any) -> bytes:
    users, steps, times = zip(*ROWS, strict=True)
    table = pa.table({"user": users, "step": steps, "time": pa.array(times, time)})
    out = io.BytesIO()
    pq.write_table(table, out, row_group_size=3, **options)
    return out.getvalue()


def lines(records: Sequence[object]) -> bytes:
    return "".join(json.dumps(record) + "\n" for record in records).encode()


def seconds(time: datetime) -> int:
    return int(time.replace(tzinfo=UTC).timestamp())


quoted = [(user, '"' + step.replace('"', '""') + '"', time) for user, step, time in ROWS]
csv = ("user,step,time\n" + "".join(f"{u},{s},{t}\n" for u, s, t in quoted)).encode()
table = [("user", "step", "time"), *ROWS]
flat = [{"user": user, "step": step, "time": str(time)} for user, step, time in ROWS]
(FOLDER / "log.csv").write_bytes(csv)
expected = events("log.csv")
assert expected["summary"]["events"] == len(ROWS), expected

files = {
    "log.csv.xz": lzma.compress(csv),
    "log.zip": zipped({"export/log.csv": csv, "README.txt": b"Hello", "__MACOSX/export/._log.csv": b"\0"}),
    "hours.zip": zipped({"1.json.gz": gzip.compress(lines(flat[:3])), "2.json.gz": gzip.compress(lines(flat[3:]))}),
    "log.xlsx": workbook(table),
    "cover.xlsx": workbook(table, cover=True, epoch_1904=True),
    "workbook.zip": zipped({"log.xlsx": workbook(table)}),
    "misnamed.csv": workbook(table),
    "local.parquet": parquet(pa.timestamp("us")),
    "nanos.parquet": parquet(pa.timestamp("ns", "UTC"), compression="zstd", data_page_version="2.0"),
    "spark.parquet": parquet(pa.timestamp("ns"), use_deprecated_int96_timestamps=True, compression="gzip"),
    "log.jsonl": lines(flat),
    "wrapped.json": json.dumps({"events": flat}).encode(),
    "response.json": json.dumps({"next": None, "data": {"events": flat}}, indent=2).encode(),
}
for name, content in files.items():
    (FOLDER / name).write_bytes(content)
duckdb.sql(f"copy (from read_csv('{FOLDER}/log.csv', types={{'user': 'text'}})) to '{FOLDER}/duck.parquet'")
for name in [*files, "duck.parquet"]:
    assert events(name) == expected, name
assert events("-", [*COLUMNS, "--format", "xlsx"], files["log.xlsx"]) == expected

# Nested fields, as Mixpanel and Google Analytics export them.
mixpanel = [{"event": s, "properties": {"distinct_id": u, "time": seconds(t)}} for u, s, t in ROWS]
(FOLDER / "mixpanel.json").write_bytes(lines(mixpanel))
flags = ["--customer", "user=properties.distinct_id", "--type", "event", "--time", "/properties/time"]
assert events("mixpanel.json", flags) == expected
google = [
    {
        "event_timestamp": str(seconds(t) * 1_000_000),
        "user_pseudo_id": u,
        "event_params": [{"key": "page", "value": {"int_value": None, "string_value": s}}],
    }
    for u, s, t in ROWS
]
(FOLDER / "google.json").write_bytes(lines(google))
flags = ["--customer", "user=user_pseudo_id", "--type", "event_params.page", "--time", "event_timestamp"]
assert events("google.json", flags) == expected

# One row for each customer, and a date column for each stage.
wide = [[user, *(t for u, _, t in ROWS if u == user)] for user in ("000", "001", "002")]
(FOLDER / "wide.xlsx").write_bytes(workbook([["user", *(f"Date entered {step}" for step in STEPS)], *wide]))
assert events("wide.xlsx", ["--customer", "user=user", "--stage-column", "Date entered *"]) == expected

# Parquet values keep their types.
typed = {"user": ["u"], "step": ["a"], "time": [START], "price": [Decimal("12.50")], "paid": [True]}
pq.write_table(pa.table({**typed, "device": [{"os": "ios", "size": 6}], "tags": [["a", "b"]]}), FOLDER / "typed.parquet")
xes = run("path", "export", "typed.parquet", *COLUMNS, "--to", "xes").stdout.decode()
for element in ('<float key="price" value="12.5"', '<boolean key="paid"', '<int key="device.size"', "[&quot;a&quot;,"):
    assert element in xes, (element, xes)

# In an exported workbook, identifiers are text and times are dates.
(FOLDER / "out.xlsx").write_bytes(run("path", "export", "log.csv", *COLUMNS, "--to", "xlsx").stdout)
assert sorted(list(openpyxl.load_workbook(FOLDER / "out.xlsx").active.values)[1:]) == sorted(ROWS)
assert events("out.xlsx", []) == expected

refused("two.zip", zipped({"a.csv": csv, "b.csv": csv}), "--entry")
assert events("two.zip", [*COLUMNS, "--entry", "b.csv"]) == expected
refused("cut.xlsx", files["log.xlsx"][:-100], "check that it is complete")
refused("cut.parquet", files["local.parquet"][:-100], "check that it is complete")
refused("cut.csv.xz", files["log.csv.xz"][:-20], "check that it is complete")
refused("old.xls", b"\xd0\xcf\x11\xe0" + bytes(600), "save it as .xlsx")
refused("deep.csv.gz", gzip.compress(gzip.compress(gzip.compress(gzip.compress(csv)))), "layers of compression")
with zipfile.ZipFile(io.BytesIO(files["log.xlsx"])) as original:
    parts = {name: original.read(name) for name in original.namelist()}
refused("bomb.xlsx", zipped({**parts, "xl/sharedStrings.xml": bytes(100 << 20)}), "expands to more than")
print(json.dumps({"files": len(files) + 1}))
