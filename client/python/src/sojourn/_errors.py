"""The exceptions that the SDK and workers' handlers raise, and the logger for warnings."""

import logging
from collections.abc import Mapping, Sequence

from ._imports import ImportResult
from ._models import Receipt

log = logging.getLogger("sojourn")


class SojournError(Exception):
    """A request failed. Branch on the subclass, `code` and `reason`, because messages can be reworded."""

    def __init__(
        self,
        message: str,
        *,
        code: str = "UNKNOWN",
        reason: str = "",
        fields: Mapping[str, str] | None = None,
        retry_after: float | None = None,
        signal_id: str | None = None,
    ) -> None:
        super().__init__(message)
        self.code = code
        """The API's error code, such as `INVALID_ARGUMENT`."""
        self.reason = reason
        """A more specific cause, such as `overloaded_shard`, or an empty string."""
        self.fields = dict(fields or {})
        """The problem with each invalid field, by its path."""
        self.retry_after = retry_after
        """The number of seconds that the server asked the client to wait."""
        self.signal_id = signal_id
        """The `id` of the signal or message that failed, if the request sent one."""


class RefusedError(SojournError):
    """The request changed nothing."""


class UnavailableError(RefusedError):
    """The request changed nothing and may succeed later: the cluster was unreachable or overloaded until the timeout."""


class UnknownOutcomeError(SojournError):
    """The request may have taken effect. Send the signal again with `id=error.signal_id`."""


class BatchError(SojournError):
    """Some signals of a batch have no receipt. Sending the same `Signal` objects again is safe."""

    def __init__(self, message: str, results: Sequence[Receipt | SojournError] = ()) -> None:
        super().__init__(message)
        self.results = list(results)
        """A receipt or an error for each signal, in the order of the batch."""


class ImportStoppedError(SojournError):
    """An import failed partway, or someone cancelled it. Importing the file again is safe."""

    def __init__(self, message: str, result: ImportResult | None = None, *, code: str = "UNKNOWN", reason: str = "") -> None:
        super().__init__(message, code=code, reason=reason)
        self.result = result
        """What it had done until then."""


class WebhookError(Exception):
    """A webhook's signature is missing, wrong or too old."""


class PermanentError(Exception):
    """Raise this in a worker's handler to fail the call without a retry."""
