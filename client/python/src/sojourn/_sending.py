"""Sends signals in batches, keeping each customer's order.

The server can refuse one signal of a request and accept the next, so a retry could overtake. A request therefore holds at most
one signal for each customer, and is retried to its end before the next one starts.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field

from ._errors import BatchError, SojournError, UnavailableError, UnknownOutcomeError, log
from ._failure import Failure
from ._models import Receipt
from ._signal import EncodedSignal, to_json
from ._transport import Retries, Steps, Transport

REQUEST_SIGNALS = 500
# Leaves room below 1 MiB, a common limit in proxies.
REQUEST_BYTES = 900_000

Result = Receipt | SojournError


@dataclass
class _Entry:
    signal: EncodedSignal
    result: Result | None = None
    maybe_applied: bool = False


@dataclass
class _Request:
    entries: list[_Entry] = field(default_factory=list)
    size: int = 0

    def has_room(self, size: int) -> bool:
        return not self.entries or (len(self.entries) < REQUEST_SIGNALS and self.size + size <= REQUEST_BYTES)


def send(transport: Transport, workspace: str, signals: Sequence[EncodedSignal], timeout: float) -> Steps[list[Result]]:
    """Returns a result for each signal. The timeout applies to each request."""
    entries = [_Entry(signal) for signal in signals]
    for number, request in enumerate(_plan(entries)):
        if number > 0:
            yield 0  # lets the asynchronous client be cancelled
        if not (yield from _deliver(transport, workspace, request.entries, timeout)):
            break
    return [entry.result or not_sent(entry.signal) for entry in entries]


def not_sent(signal: EncodedSignal) -> SojournError:
    message = "the signal was not sent, because an earlier one failed and must be sent first"
    return UnavailableError(message, code="ABORTED", reason="not_sent", signal_id=signal.id)


def needs_resending(result: Result) -> bool:
    return isinstance(result, UnavailableError | UnknownOutcomeError)


def only_receipt(results: Sequence[Result]) -> Receipt:
    if isinstance(results[0], SojournError):
        raise results[0]
    return results[0]


def all_receipts(results: Sequence[Result]) -> list[Receipt]:
    if errors := [result for result in results if isinstance(result, SojournError)]:
        first = next((error for error in errors if error.reason != "not_sent"), errors[0])
        raise BatchError(
            f"{len(errors)} of {len(results)} signals have no receipt; {first.signal_id}: {first}", results
        ) from first
    return [result for result in results if isinstance(result, Receipt)]


def _plan(entries: Sequence[_Entry]) -> list[_Request]:
    """Puts each signal in the first request that has room and follows the customer's previous signal."""
    requests: list[_Request] = []
    latest: dict[str, int] = {}
    first_open = 0
    for entry in entries:
        size = len(entry.signal.json)
        while first_open < len(requests) and not requests[first_open].has_room(size):
            first_open += 1
        number = max(first_open, *(latest.get(lane, -1) + 1 for lane in entry.signal.lanes))
        while number < len(requests) and not requests[number].has_room(size):
            number += 1
        if number == len(requests):
            requests.append(_Request())
        requests[number].entries.append(entry)
        requests[number].size += size
        latest.update(dict.fromkeys(entry.signal.lanes, number))
    return requests


def _deliver(transport: Transport, workspace: str, pending: list[_Entry], timeout: float) -> Steps[bool]:
    """Gives each entry a result, and returns whether later signals may follow."""
    retries, may_continue = Retries(timeout), True
    while True:
        body = b'{"workspace":%b,"signals":[%b]}' % (to_json(workspace), b",".join(entry.signal.json for entry in pending))
        outcomes: Sequence[Receipt | Failure]
        try:
            results = transport.attempt("signals/send-batch", body, retries.attempt_seconds())["results"]
            outcomes = [Receipt._parse(r["receipt"]) if "receipt" in r else Failure.of_item(r["error"]) for r in results]
        except Failure as failure:
            if failure.code == "INVALID_ARGUMENT" and len(pending) > 1:
                # The request is too large, or one malformed signal has made all of it unreadable.
                for half in (pending[: len(pending) // 2], pending[len(pending) // 2 :]):
                    if not (yield from _deliver(transport, workspace, half, timeout)):
                        return False
                return may_continue
            outcomes = [failure] * len(pending)
            # Any other refusal of a whole request would apply to the later ones too.
            may_continue &= failure.retryable or failure.code == "INVALID_ARGUMENT"
        again: list[tuple[_Entry, Failure]] = []
        for entry, outcome in zip(pending, outcomes, strict=True):
            if isinstance(outcome, Receipt):
                if outcome.content_differs:
                    log.warning("signal %r was ignored: an earlier signal with this ID had different content", entry.signal.id)
                entry.result = outcome
                continue
            entry.maybe_applied |= outcome.uncertain
            entry.result = outcome.to_error(entry.maybe_applied, entry.signal.id)
            if outcome.retryable:
                again.append((entry, outcome))
            elif needs_resending(entry.result):
                may_continue = False
        if not again:
            return may_continue
        pause = retries.pause([failure for _, failure in again])
        if pause is None:
            return False
        yield pause
        pending = [entry for entry, _ in again]
