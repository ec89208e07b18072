"""Classifies a failed attempt: whether to retry it, and whether it may have taken effect."""

import json
import time
from contextlib import suppress
from dataclasses import dataclass, field
from email.utils import parsedate_to_datetime
from typing import Self

from ._errors import RefusedError, SojournError, UnavailableError, UnknownOutcomeError
from ._models import Json

# The names of gRPC's status codes, by number.
CODES = (
    "OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED RESOURCE_EXHAUSTED "
    "FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS UNAUTHENTICATED"
).split()
RETRYABLE = {"RESOURCE_EXHAUSTED", "UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED"}
UNCERTAIN = {"DEADLINE_EXCEEDED", "CANCELLED", "UNKNOWN", "INTERNAL", "DATA_LOSS"}
# The codes for responses that do not come from the API, such as a proxy's.
HTTP_CODES = {
    401: "UNAUTHENTICATED",
    403: "PERMISSION_DENIED",
    408: "UNAVAILABLE",
    413: "INVALID_ARGUMENT",
    429: "RESOURCE_EXHAUSTED",
}


@dataclass
class Failure(Exception):
    message: str
    code: str
    reason: str = ""
    fields: dict[str, str] = field(default_factory=dict)
    retry_after: float | None = None
    retryable: bool = False
    uncertain: bool = False

    def __post_init__(self) -> None:
        self.retryable |= self.code in RETRYABLE
        self.uncertain |= self.code in UNCERTAIN

    @classmethod
    def of_response(cls, url: str, status: int, retry_after: str | None, body: bytes) -> Self:
        delay = _seconds(retry_after) if retry_after else None
        with suppress(ValueError, KeyError, TypeError):
            error = json.loads(body)
            fields = {invalid["field"]: invalid["problem"] for invalid in error["fields"]}
            return cls(error["error"], error["code"], error["reason"], fields, delay)
        message = f"unexpected response from {url} (HTTP {status}): {body[:200].decode(errors='replace').strip()}"
        if 300 <= status < 500:
            return cls(message, HTTP_CODES.get(status, "FAILED_PRECONDITION"), retry_after=delay)
        # A proxy may have passed the request on before it failed.
        return cls(message, "UNAVAILABLE", retry_after=delay, uncertain=True)

    @classmethod
    def of_item(cls, error: Json) -> Self:
        """Converts the error for one signal of a batch."""
        code = CODES[error["code"]] if 0 < error["code"] < len(CODES) else "UNKNOWN"
        fields = {violation["field"]: violation["description"] for violation in error["violations"]}
        return cls(error["message"], code, error["cause"], fields, int(error["retry_after_ms"]) / 1000 or None)

    def to_error(self, maybe_applied: bool, signal_id: str | None = None) -> SojournError:
        """Returns the error for the caller. `maybe_applied` says whether any attempt may have changed something."""
        kind: type[SojournError] = UnavailableError if self.code in RETRYABLE else RefusedError
        message = self.message
        # A request that is invalid now was invalid in its earlier attempts too.
        if maybe_applied and self.code != "INVALID_ARGUMENT":
            kind, message = UnknownOutcomeError, f"the outcome is unknown: {message}"
        return kind(
            message, code=self.code, reason=self.reason, fields=self.fields, retry_after=self.retry_after, signal_id=signal_id
        )


def _seconds(retry_after: str) -> float | None:
    if retry_after.isdecimal():
        return int(retry_after)
    try:
        return max(0, parsedate_to_datetime(retry_after).timestamp() - time.time())
    except ValueError:
        return None
