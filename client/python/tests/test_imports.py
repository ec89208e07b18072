"""Importing files."""

import json
import tempfile
from pathlib import Path

from support import URLS, Case, Received, Reply, forward

from sojourn import (
    AsyncSojourn,
    Column,
    CustomerImport,
    EnrolmentImport,
    ImportResult,
    ImportStoppedError,
    RefusedError,
    SignalImport,
    SuppressionImport,
)

MAPPING = 'type = "Event"\ntime = "Time"\nsource = "tests"\ncustomer = ["id=Who"]'


def counts(result: ImportResult) -> tuple[int, int, int]:
    return result.imported, result.skipped, result.rejected


class Imports(Case):
    def write(self, text: str, encoding: str = "utf-8") -> Path:
        path = Path(self.enterContext(tempfile.TemporaryDirectory())) / "list.csv"
        path.write_text(text, encoding)
        return path

    def state(self, id: str) -> str:
        return str(self.client.request("imports/get", {"id": id})["state"])

    def test_customers_are_checked_imported_once_and_corrected(self) -> None:
        path = self.write("Email,Plan\nann@import.example,pro\nbo at import.example,free\n")
        rejected = path.with_name("rejected.csv")
        checked = self.client.import_file(path, CustomerImport(), dry_run=True)
        self.assertEqual((counts(checked), [row.line for row in checked.rejected_rows]), ((1, 0, 1), [3]))
        self.assertEqual(self.state(checked.id), "IMPORT_JOB_STATE_CANCELLED")

        self.assertEqual(counts(self.client.import_file(path, CustomerImport(), rejected_file=rejected)), (1, 0, 1))
        self.assertEqual(counts(self.client.import_file(path, CustomerImport())), (0, 1, 1))
        rejected.write_bytes(rejected.read_bytes().replace(b"bo at ", b"bo@"))
        self.assertEqual(counts(self.client.import_file(rejected, CustomerImport())), (1, 0, 0))

    def test_an_enrolment_uses_the_chosen_key_and_data(self) -> None:
        path = self.write("Email,Client No\ncy@import.example,c-17\n")
        options = EnrolmentImport(journey="counter", columns={"Client No": Column("key", "client")}, data={"n": 7})
        self.assertEqual(counts(self.client.import_file(path, options)), (1, 0, 0))
        execution = self.client.execution("counter", customer={"client": "c-17"})
        self.assertEqual(execution and execution.variables["n"], 7)
        with self.assertRaisesRegex(ValueError, "its columns are Email, Client No"):
            self.client.import_file(path, CustomerImport(columns={"Client": Column("key")}))

    async def test_a_file_in_another_encoding_is_refused_until_it_is_named(self) -> None:
        path = self.write("Email,Name\nzoe@import.example,Zoë\n", "cp1252")
        async with AsyncSojourn(URLS) as client:
            with self.assertRaisesRegex(RefusedError, "UTF-8"):
                await client.import_file(path, SuppressionImport())
            self.assertEqual(counts(await client.import_file(path, SuppressionImport(encoding="windows-1252"))), (1, 0, 0))

    def test_history_of_several_chunks_arrives_once_although_responses_are_lost(self) -> None:
        rows = [f"long-import,counter.step,2026-03-01T09:00:{n:02}Z,{n}" for n in range(4)]
        # Empty lines put the last row into a second chunk.
        path = self.write("Who,Event,Time,n\n" + ("\n" * 250_000).join(rows))
        answered: set[bytes] = set()

        def lose_first_response(request: Received) -> Reply | None:
            reply = forward(request)
            is_first = request.body not in answered
            answered.add(request.body)
            return None if is_first and ("/upload" in request.path or "/start" in request.path) else reply

        url, _ = self.serve(lose_first_response)
        options = SignalImport(mapping=MAPPING, history=True)
        self.assertEqual(counts(self.connect(url).import_file(path, options)), (4, 0, 0))
        self.assertEqual(counts(self.client.import_file(path, options)), (0, 4, 0))
        self.assertEqual(self.recorded({"id": "long-import"}), ["0", "1", "2", "3"])

    def test_an_import_that_someone_cancels_is_an_error(self) -> None:
        def cancel_instead(request: Received) -> Reply:
            if "/start" not in request.path:
                return forward(request)
            return 200, {}, self.client.request("imports/cancel", {"id": json.loads(request.body)["id"]})

        url, _ = self.serve(cancel_instead)
        with self.assertRaisesRegex(ImportStoppedError, "cancelled"):
            self.connect(url).import_file(self.write("Email\ndi@import.example\n"), CustomerImport())
