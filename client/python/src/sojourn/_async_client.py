"""The client for asyncio."""

import asyncio
import inspect
import os
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from datetime import datetime, timedelta
from time import monotonic
from typing import Any, Self, TypeVar
from uuid import UUID

from . import _sending
from ._accounts import Account, Member
from ._base import BaseClient
from ._credentials import FilePath
from ._errors import UnavailableError
from ._importing import FileImport, OnProgress
from ._imports import ImportOptions, ImportResult
from ._message import Message, MessageReceipt, message_request
from ._models import Call, Execution, Explanation, Receipt, Status
from ._signal import Customer, Key, MemberOf, Signal, encode_signal, new_id
from ._transport import Steps
from ._worker import in_thread, run_workers, stop_on_signals

T = TypeVar("T")
Handler = TypeVar("Handler", bound=Callable[[Call], Awaitable[object]])

MAX_CONCURRENT_REQUESTS = 64


def _advance(steps: Steps[T]) -> float | tuple[T]:
    """Returns the next pause, or the result in a tuple, because a future cannot carry `StopIteration`."""
    try:
        return next(steps)
    except StopIteration as finished:
        return (finished.value,)


class _ProcessState:
    """The state that a forked process cannot use, because its parent's threads and tasks do not run in it."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.executor = ThreadPoolExecutor(MAX_CONCURRENT_REQUESTS, "sojourn")
        self.turns: dict[str, asyncio.Future[set[str]]] = {}
        """The latest unfinished send in each lane. Its result is the lanes in which a signal must be sent again."""


class AsyncSojourn(BaseClient):
    """The asyncio version of `Sojourn`. Use it from one event loop at a time.

    The standard library has no asynchronous HTTP client, so requests run in the client's own threads.
    """

    _loop: asyncio.AbstractEventLoop
    _state: _ProcessState | None = None

    @property
    def _process(self) -> _ProcessState:
        if self._state is None or self._state.pid != os.getpid():
            self._state = _ProcessState()
        return self._state

    async def _run(self, steps: Steps[T]) -> T:
        expires = monotonic() + self._timeout

        def begin() -> float | tuple[T]:
            if monotonic() >= expires:
                raise UnavailableError("the request timed out behind the client's other requests", code="UNAVAILABLE")
            return _advance(steps)

        loop = asyncio.get_running_loop()
        step = await loop.run_in_executor(self._process.executor, begin)
        while not isinstance(step, tuple):
            await asyncio.sleep(step)
            step = await loop.run_in_executor(self._process.executor, lambda: _advance(steps))
        return step[0]

    async def send(
        self,
        type: str,
        *,
        customer: Customer,
        data: Mapping[str, Any] | None = None,
        attributes: Mapping[str, Any] | None = None,
        id: str | int | UUID | None = None,
        time: datetime | None = None,
        source: str | None = None,
        traceparent: str | None = None,
        edit_lists: bool = False,
        member_of: Sequence[MemberOf] = (),
    ) -> Receipt:
        """Sends a signal, like `Sojourn.send`. Concurrent sends for one customer take effect in the order in which they started.

        If the task is cancelled, the outcome is unknown.
        """
        id = new_id() if id is None else id
        signal = Signal(
            type,
            customer=customer,
            data=data,
            attributes=attributes,
            id=id,
            time=time,
            source=source,
            traceparent=traceparent,
            edit_lists=edit_lists,
            member_of=member_of,
        )
        return _sending.only_receipt(await self._send([signal]))

    async def send_batch(self, signals: Iterable[Signal]) -> list[Receipt]:
        """Sends any number of signals, like `Sojourn.send_batch`."""
        return _sending.all_receipts(await self._send(signals))

    async def _send(self, signals: Iterable[Signal]) -> list[_sending.Result]:
        encoded = [encode_signal(signal, self._source) for signal in signals]
        lanes = {lane for signal in encoded for lane in signal.lanes}
        turns = self._process.turns
        earlier = {turns[lane] for lane in lanes if lane in turns}
        turn: asyncio.Future[set[str]] = asyncio.get_running_loop().create_future()
        turns.update(dict.fromkeys(lanes, turn))
        unresolved: set[str] = set()

        def release(_: object = None) -> None:
            turn.set_result(unresolved.union(*(other.result() & lanes for other in earlier)))
            for lane in lanes:
                if turns.get(lane) is turn:
                    del turns[lane]

        try:
            if earlier:
                await asyncio.wait(earlier)
            unresolved = lanes
            if any(other.result() & lanes for other in earlier):
                return [_sending.not_sent(signal) for signal in encoded]
            results = await self._run(_sending.send(self._transport, self._workspace, encoded, self._timeout))
            failed = (signal for signal, result in zip(encoded, results, strict=True) if _sending.needs_resending(result))
            unresolved = {lane for signal in failed for lane in signal.lanes}
            return results
        finally:
            if all(other.done() for other in earlier):
                release()
            else:
                # A send that was cancelled while it waited keeps its place, so that no later one overtakes those before it.
                asyncio.gather(*earlier).add_done_callback(release)

    async def send_message(
        self,
        template: str,
        *,
        customer: Customer,
        to: str | None = None,
        data: Mapping[str, Any] | None = None,
        private_data: Mapping[str, Any] | None = None,
        expires_in: timedelta | float | None = None,
        attachments: Mapping[str, str] | None = None,
        id: str | int | UUID | None = None,
    ) -> MessageReceipt:
        """Has the server send one transactional email, like `Sojourn.send_message`."""
        request = message_request(template, customer, to, data, private_data, expires_in, attachments, id)
        return await self._run(self._send_message(request))

    async def message(self, message_id: str) -> Message | None:
        """Returns the record of a message, like `Sojourn.message`."""
        return await self._run(self._message(message_id))

    async def execution(
        self, journey: str, *, customer: Customer, instance: Key | None = None, after: Receipt | None = None
    ) -> Execution | None:
        """Returns a customer's latest execution of a journey, like `Sojourn.execution`."""
        return await self._run(self._execution(journey, customer, instance, after))

    async def why(
        self, journey: str, *, customer: Customer, instance: Key | None = None, after: Receipt | None = None
    ) -> Explanation | None:
        """Explains what an execution is waiting for, like `Sojourn.why`."""
        return await self._run(self._why(journey, customer, instance, after))

    async def executions(
        self,
        journey: str | None = None,
        *,
        stage: str | None = None,
        status: Status | Iterable[Status] | None = None,
        customer: Customer | None = None,
        where: str | None = None,
    ) -> AsyncIterator[Execution]:
        """Iterates over the matching executions, like `Sojourn.executions`."""
        request, token = self._list_request(journey, stage, status, where), ""
        while True:
            executions, token = await self._run(self._page(request, customer, token))
            for execution in executions:
                yield execution
            if not token:
                return

    async def accounts(self, *, customer: Customer) -> list[Account]:
        """Returns the accounts that a customer belongs to, like `Sojourn.accounts`."""
        return await self._run(self._accounts(customer))

    async def members(self, account_id: Key, *, roles: str | Iterable[str] = ()) -> list[Member]:
        """Returns an account's members, like `Sojourn.members`."""
        return await self._run(self._members(account_id, roles))

    async def import_file(
        self,
        path: FilePath,
        options: ImportOptions,
        *,
        dry_run: bool = False,
        rejected_file: FilePath | None = None,
        on_progress: OnProgress | None = None,
    ) -> ImportResult:
        """Imports a file, like `Sojourn.import_file`. `on_progress` runs in another thread.

        If the task is cancelled, an import that has started continues on the server.
        """
        job = FileImport(self._transport, self._workspace, self._timeout)
        return await self._run(job.run(path, options, dry_run, rejected_file, on_progress))

    async def request(self, operation: str, body: Mapping[str, Any]) -> dict[str, Any]:
        """Calls any operation of the JSON API, like `Sojourn.request`."""
        return await self._run(self._request(operation, body))

    def worker(self, name: str, *, capacity: int = 1, lease: float = 30) -> Callable[[Handler], Handler]:
        """Registers the decorated coroutine function as a handler, like `Sojourn.worker`. Each call runs in its own task."""

        def register(handler: Handler) -> Handler:
            async def handle(call: Call) -> object:
                result = handler(call)
                return await result if inspect.isawaitable(result) else result

            self._add_worker(name, lambda call: asyncio.run_coroutine_threadsafe(handle(call), self._loop), capacity, lease)
            return handler

        return register

    async def run_workers(self, stop: asyncio.Event | None = None) -> None:
        """Handles calls, like `Sojourn.run_workers`. Cancelling the task also finishes the running calls first."""
        self._loop = asyncio.get_running_loop()
        stopping = threading.Event()
        watcher = asyncio.create_task((stop or asyncio.Event()).wait())
        watcher.add_done_callback(lambda _: stopping.set())
        with nullcontext() if stop else stop_on_signals(stopping):
            running = asyncio.wrap_future(in_thread(run_workers, self._workers, stopping))
            try:
                await asyncio.shield(running)
            finally:
                watcher.cancel()
                await asyncio.wait([running])

    async def close(self) -> None:
        """Closes the idle connections and threads."""
        self._process.executor.shutdown(wait=False)
        self._process.executor = ThreadPoolExecutor(MAX_CONCURRENT_REQUESTS, "sojourn")
        self._transport.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
