// Uploads a file, has the server import it, and waits for the result.

import { type FileHandle, open, writeFile } from "node:fs/promises";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import { ImportStoppedError, messageOf, RefusedError, SojournError, UnknownOutcomeError, warn } from "./errors.js";
import { CODES } from "./failure.js";
import { assignColumns, encodeOptions, toImportResult } from "./imports.js";
import type { ImportOptions, ImportResult, RejectedRow } from "./imports.js";
import { toJson } from "./signal.js";
import type { Transport } from "./transport.js";
import type * as wire from "./wire.js";

/** As base64, a chunk stays below the size of a request that nginx accepts by default. */
const CHUNK_BYTES = 720_000;
const PROGRESS_WAIT_MS = 1000;
const MAX_REJECTED_ROWS = 1000;

export interface ImportSettings {
  /** Checks every row, and changes nothing. */
  dryRun?: boolean | undefined;
  /** Where to save the rejected rows as CSV, to correct and import again. */
  rejectedFile?: string | URL | undefined;
  /** Receives the rows that are done, and the rows in all once they have been counted. */
  onProgress?: ((done: number, total: number | undefined) => void) | undefined;
  /** Stops uploading or waiting. An import that has started continues on the server. */
  signal?: AbortSignal | undefined;
}

interface Connection {
  transport: Transport;
  workspace: string;
  timeoutMs: number;
}

const hasState = (job: wire.ImportJob, ...states: string[]) =>
  states.some((state) => job.state === `IMPORT_JOB_STATE_${state}`);

/** One import on the server. */
export class FileImport {
  readonly #connection: Connection;
  readonly #settings: ImportSettings;
  #id: string | undefined;
  #mayBeRunning = false;

  constructor(connection: Connection, settings: ImportSettings) {
    this.#connection = connection;
    this.#settings = settings;
  }

  async run(path: string | URL, options: ImportOptions): Promise<ImportResult> {
    const file = await open(path);
    const name = basename(typeof path === "string" ? path : fileURLToPath(path));
    try {
      this.#id = (await this.#call("create", { options: encodeOptions(options) })).id;
      await this.#upload(file, name);
      const notes = await this.#prepare(options);
      return await this.#conclude(await this.#start(), notes);
    } finally {
      await file.close();
      if (this.#id !== undefined && !this.#mayBeRunning) await this.#discard();
    }
  }

  /** Only starting an import changes the workspace. A repeated `create` leaves an empty import, which expires. */
  #call<Response = wire.ImportJob>(operation: string, body: object): Promise<Response> {
    const { transport, workspace, timeoutMs } = this.#connection;
    const signal = operation === "cancel" ? undefined : this.#settings.signal;
    const policy = { timeoutMs, signal, changes: operation === "start", repeatable: true };
    return transport.request(`imports/${operation}`, toJson({ workspace, id: this.#id, ...body }), policy);
  }

  async #upload(file: FileHandle, name: string): Promise<void> {
    const { size } = await file.stat();
    const buffer = Buffer.alloc(CHUNK_BYTES);
    for (let offset = 0, last = false; !last;) {
      const { bytesRead } = await file.read(buffer, 0, CHUNK_BYTES);
      // A pipe has no size, and ends with an empty chunk.
      last = bytesRead === 0 || offset + bytesRead === size;
      await this.#call("upload", { name, size, offset, last, data: buffer.toString("base64", 0, bytesRead) });
      offset += bytesRead;
    }
  }

  /** Saves the options, and returns the notes on how the file is read with them. */
  async #prepare(options: ImportOptions): Promise<string[]> {
    let reading = await this.#preview(encodeOptions(options));
    const proposed = reading.list?.columns ?? [];
    if (proposed.length > 0 && "columns" in options && options.columns)
      reading = await this.#preview(encodeOptions(options, assignColumns(proposed, options.columns)));
    if (reading.problem) throw new RefusedError(reading.problem, { code: "INVALID_ARGUMENT" });

    const notes = [...reading.warnings, ...reading.notes];
    // Every note on a list of people needs attention.
    (reading.list ? notes : reading.warnings).forEach(warn);
    return notes;
  }

  async #preview(options: object): Promise<wire.ImportReading> {
    for (;;) {
      try {
        return (await this.#call<{ reading: wire.ImportReading }>("preview", { options })).reading;
      } catch (error) {
        if (!(error instanceof RefusedError && error.reason === "preparing")) throw error;
      }
    }
  }

  /** Starts the run or the review, and waits for its end. */
  async #start(): Promise<wire.ImportJob> {
    const { dryRun = false } = this.#settings;
    this.#mayBeRunning = !dryRun;
    let job = await this.#call(dryRun ? "review" : "start", {}).catch((error: unknown) => {
      if (error instanceof RefusedError) this.#mayBeRunning = false;
      throw error;
    });

    while (hasState(job, "REVIEWING", "RUNNING")) {
      try {
        job = await this.#call("get", { wait_ms: PROGRESS_WAIT_MS });
      } catch (cause) {
        if (dryRun) throw cause;
        const { code, reason } = cause instanceof SojournError ? cause : { code: "CANCELLED", reason: "" };
        const message = `lost sight of import ${this.#id}, which may continue on the server: ${messageOf(cause)}`;
        throw new UnknownOutcomeError(message, { code, reason, cause });
      }
      this.#settings.onProgress?.(job.rows_done, job.rows_total);
    }
    return job;
  }

  async #conclude(job: wire.ImportJob, notes: string[]): Promise<ImportResult> {
    const message = job.error?.message ?? (job.note || "it was cancelled");
    const details = { code: job.error ? CODES[job.error.code] : "CANCELLED", reason: job.error?.cause };
    if (hasState(job, "WAITING")) {
      this.#mayBeRunning = false;
      throw new RefusedError(message, details);
    }

    const hasRejectedRows = job.has_rows && Boolean(job.summary?.rejected);
    const { rows } = hasRejectedRows
      ? await this.#call<{ rows: RejectedRow[] }>("list-rejected-rows", { page_size: MAX_REJECTED_ROWS })
      : { rows: [] };
    const { rejectedFile } = this.#settings;
    if (rejectedFile !== undefined) await writeFile(rejectedFile, hasRejectedRows ? this.#readRejectedFile() : "");

    const result = toImportResult(job, rows, notes);
    if (hasState(job, "FAILED", "CANCELLED"))
      throw new ImportStoppedError(`import ${this.#id} stopped: ${message}`, result, details);
    return result;
  }

  async *#readRejectedFile(): AsyncGenerator<Buffer> {
    let page = { csv: "", next_page_token: "" };
    do {
      page = await this.#call<typeof page>("get-rejected-file", { page_token: page.next_page_token });
      yield Buffer.from(page.csv, "base64");
    } while (page.next_page_token);
  }

  /** Deletes the upload of an import that has not started. If that fails, it expires. */
  async #discard(): Promise<void> {
    await this.#call("cancel", {}).catch(() => {});
  }
}
