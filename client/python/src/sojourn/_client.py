"""The blocking client."""

import inspect
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import nullcontext
from datetime import datetime, timedelta
from typing import Any, Self, TypeVar
from uuid import UUID

from . import _sending
from ._accounts import Account, Member
from ._base import BaseClient
from ._credentials import FilePath
from ._importing import FileImport, OnProgress
from ._imports import ImportOptions, ImportResult
from ._message import Message, MessageReceipt, message_request
from ._models import Call, Execution, Explanation, Receipt, Status
from ._signal import Customer, Key, MemberOf, Signal, encode_signal, new_id
from ._transport import run
from ._worker import in_thread, run_workers, stop_on_signals

Handler = TypeVar("Handler", bound=Callable[[Call], object])


class Sojourn(BaseClient):
    """A client for a Sojourn cluster. Create one and share it between threads."""

    def send(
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
        """Sends a signal, and returns its receipt once it is durable. The arguments are those of `Signal`.

        Raises:
            RefusedError: The signal had no effect.
            UnknownOutcomeError: The signal may have taken effect. Send it again with `id=error.signal_id`.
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
        return _sending.only_receipt(self._send([signal]))

    def send_batch(self, signals: Iterable[Signal]) -> list[Receipt]:
        """Sends any number of signals, keeping each customer's order, and returns their receipts.

        Raises:
            BatchError: Some signals have no receipt. Its `results` say which, and why.
        """
        return _sending.all_receipts(self._send(signals))

    def _send(self, signals: Iterable[Signal]) -> list[_sending.Result]:
        encoded = [encode_signal(signal, self._source) for signal in signals]
        return run(_sending.send(self._transport, self._workspace, encoded, self._timeout))

    def send_message(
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
        """Has the server send one transactional email, and returns once the request is durable.

        Args:
            customer: One identifier of the customer whose record shows the message.
            to: The recipient. The default is the customer's identifier, if that is an `email`.
            data: The values that the template reads under `vars`.
            private_data: Like `data`, for values such as reset links. The server decrypts them only to render the body.
            expires_in: The time or seconds that the email may wait for the relay. With private data, the default is an hour.
            attachments: The URL of each file to attach, by its name.
            id: Requests with the same customer and ID create one message. The default is a random ID.

        Raises:
            RefusedError: Nothing is sent.
            UnknownOutcomeError: The message may have been accepted. Send it again with `id=error.signal_id`.
        """
        request = message_request(template, customer, to, data, private_data, expires_in, attachments, id)
        return run(self._send_message(request))

    def message(self, message_id: str) -> Message | None:
        """Returns the record of a message from `send_message`, or `None` if there is none."""
        return run(self._message(message_id))

    def execution(
        self, journey: str, *, customer: Customer, instance: Key | None = None, after: Receipt | None = None
    ) -> Execution | None:
        """Returns a customer's latest execution of a journey, or `None` if there is none.

        The result reflects every acknowledged signal. With `after`, any replica that has processed that signal may respond.
        """
        return run(self._execution(journey, customer, instance, after))

    def why(
        self, journey: str, *, customer: Customer, instance: Key | None = None, after: Receipt | None = None
    ) -> Explanation | None:
        """Explains what a customer's latest execution of a journey is waiting for, or returns `None` if there is none."""
        return run(self._why(journey, customer, instance, after))

    def executions(
        self,
        journey: str | None = None,
        *,
        stage: str | None = None,
        status: Status | Iterable[Status] | None = None,
        customer: Customer | None = None,
        where: str | None = None,
    ) -> Iterator[Execution]:
        """Iterates over the matching executions, a page at a time. `where` is an expression such as `vars.amount > 1000`."""
        request, token = self._list_request(journey, stage, status, where), ""
        while True:
            executions, token = run(self._page(request, customer, token))
            yield from executions
            if not token:
                return

    def accounts(self, *, customer: Customer) -> list[Account]:
        """Returns the accounts that a customer belongs to, sorted by ID. `customer` has exactly one identifier."""
        return run(self._accounts(customer))

    def members(self, account_id: Key, *, roles: str | Iterable[str] = ()) -> list[Member]:
        """Returns an account's members, or only those with one of these roles. A new member appears after a moment."""
        return run(self._members(account_id, roles))

    def import_file(
        self,
        path: FilePath,
        options: ImportOptions,
        *,
        dry_run: bool = False,
        rejected_file: FilePath | None = None,
        on_progress: OnProgress | None = None,
    ) -> ImportResult:
        """Uploads a file, and waits until the server has imported it. Importing a file again applies no row twice.

        Args:
            dry_run: Checks every row, and changes nothing.
            rejected_file: Where to save the rejected rows as CSV, to correct and import again.
            on_progress: Receives the rows that are done, and the rows in all once they have been counted.

        Raises:
            RefusedError: Nothing was imported, for example because the file needs another option.
            ImportStoppedError: The import failed partway, or someone cancelled it.
            UnknownOutcomeError: The import may continue on the server.
        """
        job = FileImport(self._transport, self._workspace, self._timeout)
        return run(job.run(path, options, dry_run, rejected_file, on_progress))

    def request(self, operation: str, body: Mapping[str, Any]) -> dict[str, Any]:
        """Calls any operation of the JSON API, such as `executions/timeline`. The body must name its own workspace.

        The request is retried only while it is certain that nothing has changed.
        """
        return run(self._request(operation, body))

    def worker(self, name: str, *, capacity: int = 1, lease: float = 30) -> Callable[[Handler], Handler]:
        """Registers the decorated function as the handler of the `call` actions whose `to` is `name`.

        The handler returns the call's result. An exception retries the call, unless it is a `PermanentError`.

        Args:
            capacity: The maximum number of concurrent calls. Each runs in its own thread.
            lease: The seconds after which a call is reassigned if this process dies. A running call's lease is renewed.
        """

        def register(handler: Handler) -> Handler:
            if inspect.iscoroutinefunction(handler):
                raise TypeError("an async handler needs AsyncSojourn")
            self._add_worker(name, lambda call: in_thread(handler, call), capacity, lease)
            return handler

        return register

    def run_workers(self, stop: threading.Event | None = None) -> None:
        """Handles calls until `stop` is set, or without it until SIGINT or SIGTERM, and then finishes the running calls.

        Raises:
            RefusedError: The server rejected the worker's name or credentials.
        """
        event = stop or threading.Event()
        with nullcontext() if stop else stop_on_signals(event):
            run_workers(self._workers, event)

    def close(self) -> None:
        """Closes the idle connections."""
        self._transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
