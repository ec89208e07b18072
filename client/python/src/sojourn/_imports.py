"""How to read each kind of file, and the result of its import."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Self

from ._models import Json


@dataclass(frozen=True)
class Column:
    """The use of a column in a list of people. The server proposes one for every column that you don't name."""

    role: Literal["key", "identifier", "attribute", "data", "topic", "account", "account_role", "ignore"]
    name: str | None = None
    """The name of the identifier, attribute, field or topic. The default is the proposed one."""
    format: Literal["text", "number", "boolean", "date", "list", "list_replace"] | None = None


@dataclass(frozen=True, kw_only=True)
class _Table:
    encoding: str = ""
    """Such as `windows-1252`. The default is UTF-8, and a file in another encoding is refused."""
    sheet: str = ""
    """A workbook's sheet, or a file in a ZIP archive."""
    consent: Sequence[str] = ()
    """How to read consent columns, such as `Newsletter=opt-in`."""

    def _table(self) -> Json:
        return {"encoding": self.encoding, "sheet": self.sheet, "consent": _texts(self.consent)}


@dataclass(frozen=True, kw_only=True)
class _People(_Table):
    columns: Mapping[str, Column] = field(default_factory=dict)
    """The uses of columns, by heading."""
    tags: Sequence[str] = ()
    """Tags for everyone in the file."""
    time_zone: str = ""
    """For times without a UTC offset, which otherwise stay local."""
    date_order: Literal["day", "month"] | None = None
    """Which comes first in a date such as 05/06/1990, if the file does not show it."""

    def _list(self, columns: list[Json]) -> Json:
        times = {"time_zone": self.time_zone, "date_order": self.date_order}
        return {**self._table(), **times, "columns": columns, "headings": list(self.columns), "tags": _texts(self.tags)}


@dataclass(frozen=True, kw_only=True)
class CustomerImport(_People):
    """Creates or updates a customer for each row, records the file's opt-outs, and starts no journey."""


@dataclass(frozen=True, kw_only=True)
class EnrolmentImport(_People):
    """Starts a journey for each person who has not been in it."""

    journey: str
    type: str = ""
    """The entry signal, if the journey has several."""
    data: Mapping[str, Any] | None = None
    """Fields for everyone's signal."""
    again: bool = False
    """Also enrols people who have left the journey."""
    record_opt_outs: bool = True


@dataclass(frozen=True, kw_only=True)
class SuppressionImport(_Table):
    """Adds addresses to the suppression list."""

    column: str = ""
    """The heading of the addresses. The default is to detect it."""
    reason: Literal["unsubscribed", "hard_bounce", "complaint", "manual"] = "unsubscribed"
    """For rows that give none."""


@dataclass(frozen=True, kw_only=True)
class OrderImport:
    """Imports a connected shop's export of past orders, which starts no journey."""

    integration: str
    currency: str = ""
    """For an export that names none."""


@dataclass(frozen=True, kw_only=True)
class SignalImport:
    """Sends a signal for each row."""

    mapping: str
    """The text of a mapping file, in TOML."""
    history: bool
    """Whether the rows are past events, which send no messages about the past."""
    send_old_rows: bool = False
    """Without `history`, a file is refused if its old rows would trigger actions. This sends them anyway."""
    no_gather: bool = False
    """A file that seems to have a row per order item is refused unless the mapping has `gather`. This counts every row."""


ImportOptions = CustomerImport | EnrolmentImport | SuppressionImport | OrderImport | SignalImport


def _texts(values: Sequence[str]) -> list[str]:
    return [values] if isinstance(values, str) else list(values)


def encode_options(options: ImportOptions, columns: list[Json]) -> Json:
    """Without `columns`, the server chooses their uses."""
    match options:
        case CustomerImport():
            return {"customers": options._list(columns)}
        case EnrolmentImport():
            signal = {"journey": options.journey, "type": options.type, "data": options.data}
            flags = {"again": options.again, "record_opt_outs": options.record_opt_outs}
            return {"enrolment": {"list": options._list(columns), **signal, **flags}}
        case SuppressionImport():
            reason = f"SUPPRESSION_REASON_{options.reason.upper()}"
            return {"suppressions": {**options._table(), "column": options.column, "reason": reason}}
        case OrderImport():
            return {"signals": {"orders_of": options.integration, "currency": options.currency, "history": True}}
        case SignalImport():
            answers = {"send_old_rows": options.send_old_rows, "no_gather": options.no_gather}
            return {"signals": {"mapping": options.mapping, "history": options.history, **answers}}
    raise TypeError("options must be a CustomerImport, EnrolmentImport, SuppressionImport, OrderImport or SignalImport")


def assign_columns(proposed: list[Json], chosen: Mapping[str, Column]) -> list[Json]:
    """Replaces the server's proposals with the caller's choices."""
    headings = [column["heading"] for column in proposed]
    for heading in chosen:
        if headings.count(heading) != 1:
            raise ValueError(f"the file needs exactly one column {heading!r}; its columns are {', '.join(headings)}")

    has_key = any(choice.role == "key" for choice in chosen.values())
    columns = [dict(column) for column in proposed]
    for column in columns:
        if choice := chosen.get(column["heading"]):
            column["role"] = f"COLUMN_ROLE_{'UNSPECIFIED' if choice.role == 'ignore' else choice.role.upper()}"
            column["name"] = choice.name or column["name"]
            if choice.format:
                column["format"] = f"COLUMN_FORMAT_{'UNSPECIFIED' if choice.format == 'text' else choice.format.upper()}"
        elif has_key and column["role"] == "COLUMN_ROLE_KEY":
            column["role"] = "COLUMN_ROLE_IDENTIFIER"
    return columns


@dataclass(frozen=True)
class RejectedRow:
    line: int
    column: str
    """Empty if the reason names the column, or concerns the whole row."""
    reason: str


@dataclass(frozen=True)
class ImportResult:
    """What an import has done, or in a dry run would do."""

    id: str
    imported: int
    """The customers that were created, changed or enrolled, or the addresses, orders or signals that were added."""
    skipped: int
    """Those that were there already. A dry run finds them only among customers and enrolments."""
    rejected: int
    rejected_rows: list[RejectedRow]
    """The first 1,000."""
    notes: list[str]
    """How the file was read, and anything else that needs attention."""
    raw: Json = field(repr=False)
    """The import as the JSON API returned it. Its `summary` has the detailed counts."""

    @classmethod
    def _parse(cls, job: Json, problems: list[Json], notes: list[str]) -> Self:
        summary = job.get("summary") or {}
        imported, skipped = _count_rows(summary, is_review=job["state"] == "IMPORT_JOB_STATE_REVIEWED")
        rows = [RejectedRow(problem["line"], problem["column"], problem["reason"]) for problem in problems]
        return cls(job["id"], imported, skipped, summary.get("rejected", 0), rows, [*notes, *summary.get("notes", ())], job)


def _count_rows(summary: Json, is_review: bool) -> tuple[int, int]:
    """Returns the numbers of imported and skipped rows."""
    match summary:
        case {"customers": counts}:
            return counts["new"] + counts["changed"], counts["unchanged"]
        case {"enrolment": counts}:
            return counts["enrolled"], sum(counts["skipped"].values())
        case {"suppressions": counts}:
            return counts["added"], counts["existing"]
        case {"signals": counts} if is_review:
            return counts["rows"], 0
        case {"signals": counts}:
            duplicates = sum(file["fates"].get("duplicate", 0) for file in counts["files"])
            return sum(sum(file["fates"].values()) for file in counts["files"]) - duplicates, duplicates
    return 0, 0
