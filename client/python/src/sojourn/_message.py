"""Transactional messages: the request that sends one, its receipt and its record."""

import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Literal, Self
from uuid import UUID

from ._models import Json, _customer, parse_time
from ._signal import Customer, identifiers, new_id, to_text

MessageStatus = Literal["waiting", "skipped", "sent", "failed", "bounced"]


def message_request(
    template: str,
    customer: Customer,
    to: str | None,
    data: Mapping[str, Any] | None,
    private_data: Mapping[str, Any] | None,
    expires_in: timedelta | float | None,
    attachments: Mapping[str, str] | None,
    id: str | int | UUID | None,
) -> Json:
    key, *others = identifiers(customer)
    if others:
        raise ValueError("a message's customer has one identifier; pass the recipient's address as to=")
    seconds = expires_in.total_seconds() if isinstance(expires_in, timedelta) else expires_in
    if seconds is not None and not seconds > 0:
        raise ValueError("expires_in must be positive")
    return {
        "id": new_id() if id is None else to_text(id, "id"),
        "customer": key,
        "to": to,
        "template": template,
        "data": data,
        "private_data": private_data,
        "expires_in_seconds": None if seconds is None else math.ceil(seconds),
        "attachments": [{"name": name, "url": url} for name, url in (attachments or {}).items()],
    }


@dataclass(frozen=True)
class MessageReceipt:
    """Confirms that the server has accepted a message."""

    message_id: str
    """The ID with which to read the message's record."""
    duplicate: bool
    """The message had already been accepted, perhaps by a retry, so nothing more is sent."""
    content_differs: bool
    """The request is a duplicate, but its content differs from the original."""

    @classmethod
    def _parse(cls, response: Json) -> Self:
        return cls(response["message_id"], response["duplicate"], response["content_differs"])


@dataclass(frozen=True)
class Message:
    """The record of a message, which contains neither its body nor its data."""

    message_id: str
    customer: dict[str, str]
    template: str
    address: str
    subject: str
    status: MessageStatus
    reason: str | None
    """Why the message was skipped, failed or bounced."""
    created_at: datetime
    sent_at: datetime | None
    """When the relay accepted the message."""
    raw: Json = field(repr=False)
    """The record as the JSON API returned it."""

    @classmethod
    def _parse(cls, record: Json) -> Self:
        return cls(
            message_id=record["execution"],
            customer=_customer(record.get("customer")),
            template=record["template"],
            address=record["address"],
            subject=record["subject"],
            status=record["status"].removeprefix("MESSAGE_STATUS_").lower(),
            reason=record["reason"] or None,
            created_at=parse_time(record["created_at"]),
            sent_at=parse_time(record["sent_at"]) if "sent_at" in record else None,
            raw=record,
        )
