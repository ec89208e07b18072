"""Takes calls, renews their leases and reports their results.

Both clients do this in threads, so that a handler that blocks the event loop does not lose its lease.
"""

import os
import signal
import socket
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, TypeVar

from ._errors import PermanentError, SojournError, log
from ._failure import Failure
from ._models import Call, Json
from ._signal import to_json
from ._transport import ATTEMPT_SECONDS, Transport, run

T = TypeVar("T")
Start = Callable[[Call], Future[Any]]
"""Starts a handler and returns its future result."""

# How long each poll waits for a call. A poll is never abandoned, because its calls would be stuck until their leases expire.
POLL_MS = 2000
PAUSE_SECONDS = 1
MAX_CAPACITY = 1000
MAX_LEASE_SECONDS = 86_400
MAX_ERROR_CHARACTERS = 500
FATAL = {"INVALID_ARGUMENT", "UNAUTHENTICATED", "PERMISSION_DENIED"}


def in_thread(function: Callable[..., T], *arguments: object) -> Future[T]:
    """Runs a function in a daemon thread, which unlike an executor's cannot keep an interrupted program from exiting."""
    future: Future[T] = Future()
    future.set_running_or_notify_cancel()

    def target() -> None:
        try:
            future.set_result(function(*arguments))
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=target, name="sojourn-worker", daemon=True).start()
    return future


@contextmanager
def stop_on_signals(stop: threading.Event) -> Iterator[None]:
    """Sets the event at the first SIGINT or SIGTERM. A second signal has its usual effect."""
    is_main = threading.current_thread() is threading.main_thread()
    previous = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM) if is_main}

    def restore() -> None:
        for number, handler in previous.items():
            signal.signal(number, signal.SIG_DFL if handler is None else handler)

    def handle(*_: object) -> None:
        restore()
        stop.set()

    for number in previous:
        signal.signal(number, handle)
    try:
        yield
    finally:
        restore()


def run_workers(workers: Sequence["Worker"], stop: threading.Event) -> None:
    """Runs the workers until the event is set or one of them fails, and then waits for their running calls."""
    if not workers:
        raise ValueError("there are no workers; register a handler with @client.worker(NAME) first")
    failed = threading.Event()
    running = [in_thread(worker.run, stop, failed) for worker in workers]
    try:
        wait(running)
    except KeyboardInterrupt:
        # A second interrupt abandons the running calls.
        if not stop.is_set():
            failed.set()
            wait(running)
        raise
    for future in running:
        future.result()


@dataclass(frozen=True)
class Worker:
    transport: Transport
    workspace: str
    timeout: float
    name: str
    start: Start
    capacity: int
    lease: float

    def __post_init__(self) -> None:
        if not 1 <= self.capacity <= MAX_CAPACITY:
            raise ValueError(f"capacity must be from 1 to {MAX_CAPACITY}")
        if not 1 <= self.lease <= MAX_LEASE_SECONDS:
            raise ValueError(f"lease must be from 1 to {MAX_LEASE_SECONDS} seconds")

    def run(self, stop: threading.Event, failed: threading.Event) -> None:
        running: set[Future[None]] = set()
        try:
            while not stop.is_set() and not failed.is_set():
                if len(running) < self.capacity:
                    running.update(in_thread(self._handle, call) for call in self._take(self.capacity - len(running), stop))
                else:
                    wait(running, return_when=FIRST_COMPLETED)
                for finished in [future for future in running if future.done()]:
                    running.remove(finished)
                    finished.result()
        except BaseException:
            failed.set()
            raise
        finally:
            wait(running)

    def _take(self, most: int, stop: threading.Event) -> list[Json]:
        lease_ms = round(self.lease * 1000)
        request = {"workspace": self.workspace, "names": [self.name], "most": most, "lease_ms": lease_ms, "wait_ms": POLL_MS}
        try:
            calls: list[Json] = self.transport.attempt("workers/take", to_json(request), ATTEMPT_SECONDS)["calls"]
        except Failure as failure:
            if failure.code in FATAL and not failure.retryable:
                raise failure.to_error(maybe_applied=False) from None
            log.warning("cannot take calls to %s: %s", self.name, failure.message)
            stop.wait(max(PAUSE_SECONDS, failure.retry_after or 0))
            return []
        return calls

    def _handle(self, call: Json) -> None:
        parsed = Call._parse(call)
        future = self.start(parsed)
        # Unlike `wait`, a callback also notices that the event loop has cancelled the handler.
        done = threading.Event()
        future.add_done_callback(lambda _: done.set())
        interval, renewed = self.lease / 3, time.monotonic()
        while not parsed.lease_lost.is_set() and not done.wait(renewed + interval - time.monotonic()):
            renewed = time.monotonic()
            self._settle(call, {"extend_ms": round(self.lease * 1000)}, interval, parsed.lease_lost)
        done.wait()
        try:
            result = future.result()
        except BaseException as error:
            log.warning("call %s to %s failed", call["id"], self.name, exc_info=error)
            self._settle(call, _failed(f"{type(error).__name__}: {error}", isinstance(error, PermanentError)), self.timeout)
            return
        if problem := self._settle(call, {"done": result}, self.timeout):
            # A retry would repeat the handler's side effects, only to return the same result.
            self._settle(call, _failed(f"the handler's result is invalid: {problem}", True), self.timeout)

    def _settle(self, call: Json, result: Json, timeout: float, lost: threading.Event | None = None) -> str | None:
        """Reports to the server, and returns the problem if the result is invalid."""
        worker = f"{socket.gethostname()}:{os.getpid()}"
        try:
            body = to_json({"workspace": self.workspace, "worker": worker, "result": {"id": call["id"], **result}})
            response = run(self.transport.request("workers/settle", body, timeout, changes=True, repeatable=True))
        except (SojournError, TypeError, ValueError, RecursionError) as error:
            log.warning("cannot report on call %s to %s: %s", call["id"], self.name, error)
            return None if isinstance(error, SojournError) and error.code != "INVALID_ARGUMENT" else str(error)
        if not response["accepted"]:
            log.warning("the server ignored a report on call %s to %s: %s", call["id"], self.name, response["why"])
            if lost:
                lost.set()
        return None


def _failed(message: str, final: bool) -> Json:
    return {"failed": {"error": message[:MAX_ERROR_CHARACTERS], "final": final}}
