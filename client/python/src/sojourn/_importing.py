"""Uploads a file, has the server import it, and waits for the result."""

import os
from base64 import b64decode, b64encode
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO

from ._credentials import FilePath
from ._errors import ImportStoppedError, RefusedError, SojournError, UnknownOutcomeError, log
from ._failure import CODES, Failure
from ._imports import CustomerImport, EnrolmentImport, ImportOptions, ImportResult, assign_columns, encode_options
from ._models import Json
from ._signal import to_json
from ._transport import Steps, Transport

OnProgress = Callable[[int, int | None], object]
"""Receives the rows that are done, and the rows in all once they have been counted."""

# As base64, a chunk stays below the size of a request that nginx accepts by default.
CHUNK_BYTES = 720_000
PROGRESS_WAIT_MS = 1000
MAX_REJECTED_ROWS = 1000
DISCARD_SECONDS = 5
STOPPED_STATES = ("IMPORT_JOB_STATE_FAILED", "IMPORT_JOB_STATE_CANCELLED")
WORKING_STATES = ("IMPORT_JOB_STATE_REVIEWING", "IMPORT_JOB_STATE_RUNNING")


def _describe_stop(job: Json) -> tuple[str, str, str]:
    """Returns the message, code and reason of an import that did not finish."""
    if error := job.get("error"):
        return error["message"], CODES[error["code"]], error["cause"]
    return job["note"] or "it was cancelled", "CANCELLED", ""


@dataclass
class FileImport:
    """One import on the server."""

    transport: Transport
    workspace: str
    timeout: float
    id: str = ""
    may_be_running: bool = False

    def run(
        self,
        path: FilePath,
        options: ImportOptions,
        dry_run: bool,
        rejected_file: FilePath | None,
        on_progress: OnProgress | None,
    ) -> Steps[ImportResult]:
        with open(path, "rb") as file:
            self.id = (yield from self._call("create", {"options": encode_options(options, [])}))["id"]
            try:
                yield from self._upload(file, Path(path).name)
                notes = yield from self._prepare(options)
                job = yield from self._start(dry_run, on_progress)
                if job["state"] == "IMPORT_JOB_STATE_WAITING":
                    self.may_be_running = False
                    message, code, reason = _describe_stop(job)
                    raise RefusedError(message, code=code, reason=reason)
                result = yield from self._read_result(job, notes, rejected_file)
            finally:
                if not self.may_be_running:
                    self._discard()

        if job["state"] in STOPPED_STATES:
            message, code, reason = _describe_stop(job)
            raise ImportStoppedError(f"import {self.id} stopped: {message}", result, code=code, reason=reason)
        return result

    def _call(self, operation: str, body: Json, *, changes: bool = False) -> Steps[Json]:
        """Only starting an import `changes` the workspace. A repeated `create` leaves an empty import, which expires."""
        request = to_json({"workspace": self.workspace, **({"id": self.id} if self.id else {}), **body})
        return self.transport.request(f"imports/{operation}", request, self.timeout, changes=changes, repeatable=True)

    def _upload(self, file: BinaryIO, name: str) -> Steps[None]:
        size = os.fstat(file.fileno()).st_size
        offset, last = 0, False
        while not last:
            chunk = file.read(CHUNK_BYTES)
            last = len(chunk) < CHUNK_BYTES
            position = {"name": name, "size": size, "offset": offset, "last": last}
            yield from self._call("upload", {**position, "data": b64encode(chunk).decode()})
            offset += len(chunk)
            # Lets a cancelled asyncio task stop here.
            yield 0

    def _preview(self, options: ImportOptions, columns: list[Json]) -> Steps[Json]:
        while True:
            try:
                reading: Json = (yield from self._call("preview", {"options": encode_options(options, columns)}))["reading"]
                return reading
            except RefusedError as error:
                if error.reason != "preparing":
                    raise
            yield 0

    def _prepare(self, options: ImportOptions) -> Steps[list[str]]:
        """Saves the options, and returns the notes on how the file is read with them."""
        reading = yield from self._preview(options, [])
        proposed = reading.get("list", {}).get("columns")
        if proposed and isinstance(options, CustomerImport | EnrolmentImport) and options.columns:
            reading = yield from self._preview(options, assign_columns(proposed, options.columns))
        if reading["problem"]:
            raise RefusedError(reading["problem"], code="INVALID_ARGUMENT")

        notes = [*reading["warnings"], *reading["notes"]]
        # Every note on a list of people needs attention.
        for warning in notes if "list" in reading else reading["warnings"]:
            log.warning("%s", warning)
        return notes

    def _start(self, dry_run: bool, on_progress: OnProgress | None) -> Steps[Json]:
        """Starts the run or the review, and waits for its end."""
        self.may_be_running = not dry_run
        try:
            job = yield from self._call("review" if dry_run else "start", {}, changes=not dry_run)
        except RefusedError:
            self.may_be_running = False
            raise

        while job["state"] in WORKING_STATES:
            try:
                job = yield from self._call("get", {"wait_ms": PROGRESS_WAIT_MS})
            except SojournError as error:
                if dry_run:
                    raise
                message = f"lost sight of import {self.id}, which may continue on the server: {error}"
                raise UnknownOutcomeError(message, code=error.code, reason=error.reason) from error
            if on_progress:
                on_progress(job["rows_done"], job.get("rows_total"))
            yield 0
        return job

    def _read_result(self, job: Json, notes: list[str], rejected_file: FilePath | None) -> Steps[ImportResult]:
        summary = job.get("summary") or {}
        problems: list[Json] = []
        has_rejected_rows = job["has_rows"] and summary.get("rejected", 0) > 0
        if has_rejected_rows:
            problems = (yield from self._call("list-rejected-rows", {"page_size": MAX_REJECTED_ROWS}))["rows"]
        if rejected_file is not None:
            with open(rejected_file, "wb") as file:
                if has_rejected_rows:
                    yield from self._download_rejected_rows(file)
        return ImportResult._parse(job, problems, notes)

    def _download_rejected_rows(self, file: BinaryIO) -> Steps[None]:
        token = ""
        while True:
            page = yield from self._call("get-rejected-file", {"page_token": token})
            file.write(b64decode(page["csv"]))
            if not (token := page["next_page_token"]):
                return

    def _discard(self) -> None:
        """Deletes the upload of an import that has not started. It makes one attempt, because a closed generator cannot pause."""
        with suppress(Failure):
            self.transport.attempt("imports/cancel", to_json({"workspace": self.workspace, "id": self.id}), DISCARD_SECONDS)
