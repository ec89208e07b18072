"""Signals, and the conversion of Python values to JSON."""

import json
import unicodedata
from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field
from datetime import UTC, date, datetime
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID, uuid4

Key = str | int | UUID | Enum
Customer = Mapping[str, Key | None]
"""A customer's identifiers by name. The first is the customer key; any other is left out if it is `None` or blank."""


def new_id() -> str:
    return str(uuid4())


@dataclass(frozen=True)
class MemberOf:
    """States that a signal's customer belongs to an account, or has left it."""

    account_id: Key
    _: KW_ONLY
    role: str | Enum | None = None
    """Without one, a member keeps the role that they have."""
    left: bool = False


@dataclass(frozen=True)
class Signal:
    """A business event. The object keeps its ID, so it takes effect once however often you send it."""

    type: str
    _: KW_ONLY
    customer: Customer
    data: Mapping[str, Any] | None = None
    attributes: Mapping[str, Any] | None = None
    """Values to merge into the customer's record."""
    id: str | int | UUID = field(default_factory=new_id)
    time: datetime | None = None
    """When the event happened. The default is when it arrives."""
    source: str | None = None
    """The default is the client's source."""
    traceparent: str | None = None
    edit_lists: bool = False
    """Whether `$add` and `$remove` in an attribute change a list, such as the customer's tags."""
    member_of: Sequence[MemberOf] = ()
    """The accounts that the customer belongs to or has left. Those that are not named stay as they are."""


@dataclass(frozen=True)
class EncodedSignal:
    id: str
    json: bytes
    lanes: frozenset[str]
    """Signals that share a lane may belong to one customer, and must keep their order."""


def encode_signal(signal: Signal, default_source: str | None) -> EncodedSignal:
    source = signal.source or default_source
    if not source:
        raise ValueError("a signal needs a source; pass source= to the client or to the signal")
    if signal.time is not None and not isinstance(signal.time, datetime):
        raise TypeError(f"time must be a datetime, not {type(signal.time).__name__}")
    signal_id, names = to_text(signal.id, "id"), identifiers(signal.customer)
    fields = {
        "id": signal_id,
        "source": source,
        "type": signal.type,
        "time": signal.time,
        "identifiers": names,
        "data": signal.data,
        "attributes": signal.attributes,
        "traceparent": signal.traceparent,
        "edit_lists": signal.edit_lists or None,
        "member_of": [_encode_membership(entry) for entry in signal.member_of] or None,
    }
    # This folds at least as much as the server does, so two spellings of one identifier always share a lane.
    lanes = (unicodedata.normalize("NFC", f"{i['name']}:{i['value'].strip().lower()}") for i in names)
    return EncodedSignal(signal_id, to_json({k: v for k, v in fields.items() if v is not None}), frozenset(lanes))


def _encode_membership(entry: MemberOf) -> dict[str, object]:
    role = "" if entry.role is None else to_text(entry.role, "role")
    return {"account_id": to_text(entry.account_id, "account_id"), "role": role, "left": entry.left}


def identifiers(customer: Customer) -> list[dict[str, str]]:
    if not customer:
        raise ValueError('customer needs an identifier, such as {"email": "ada@example.com"}')
    given = (item for position, item in enumerate(customer.items()) if position == 0 or item[1] is not None)
    first, *others = ({"name": name, "value": to_text(value, f"customer[{name!r}]")} for name, value in given)
    return [first, *(other for other in others if other["value"].strip())]


def to_text(value: object, what: str) -> str:
    if isinstance(value, Enum):
        value = value.value
    if isinstance(value, str):
        value.encode()  # Raises for half a character. Replacing it, as in data, could make two keys equal.
        return value
    if isinstance(value, bool) or not isinstance(value, int | UUID):
        raise TypeError(f"{what} must be a str, int or UUID, not {type(value).__name__}")
    return str(value)


def to_json(value: object) -> bytes:
    encoder = json.JSONEncoder(default=_convert, allow_nan=False, ensure_ascii=False, separators=(",", ":"))
    try:
        text = encoder.encode(value)
    except TypeError:
        # The encoder does not call `default` for keys.
        text = encoder.encode(_convert_keys(value))
    try:
        return text.encode()
    except UnicodeEncodeError:
        # The round trip replaces each unpaired surrogate with U+FFFD.
        return text.encode("utf-16", "surrogatepass").decode("utf-16", "replace").encode()


def _convert_keys(value: object) -> object:
    if isinstance(value, Mapping):
        return {_convert(k) if isinstance(k, Enum | UUID | date) else k: _convert_keys(v) for k, v in value.items()}
    return [_convert_keys(item) for item in value] if isinstance(value, list | tuple) else value


def _convert(value: object) -> object:
    match value:
        case datetime() if value.utcoffset() is None:
            raise ValueError(f"the datetime {value} has no time zone; give it one, as in datetime.now(UTC)")
        case datetime():
            return value.astimezone(UTC).isoformat().replace("+00:00", "Z")
        case date():
            return value.isoformat()
        case Decimal():
            return int(value) if value.is_finite() and value == int(value) else float(value)
        case UUID():
            return str(value)
        case Enum():
            return value.value
        case Mapping():
            return dict(value)
    raise TypeError(f"cannot convert {type(value).__name__} to JSON")
