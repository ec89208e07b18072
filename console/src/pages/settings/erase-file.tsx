// Erases the customers in a file of identifiers: a dry run first, then a result for each row.
import { useEffect, useRef, useState } from "react";
import { callWrite, refreshAll } from "../../api";
import { RecordScope } from "../../api/customers/privacy";
import { eraseRow, ErasureLists, type ErasureRow, RowOutcome } from "../../api/customers/retention";
import {
  Button,
  Checkbox,
  type Column,
  Dialog,
  ErrorBox,
  Notice,
  Table,
  Tag,
  TextField,
  type Tone,
  useActorFields,
  useWrite,
} from "../../components";
import { EncodingField } from "../../components/encoding-field";
import { OperationError, clientSideError } from "../../format/api-error";
import { encodingRefusal, type TextFile } from "../../components/encodings";
import { pluralise, formatNumber } from "../../format/numbers";
import { toSentence } from "../../format/states";
import style from "./access.module.css";

const MAX_FILE_BYTES = 8 * 1024 * 1024;
const CONCURRENT_ROWS = 4;

interface RowResult {
  row: ErasureRow;
  label: string;
  tone: Tone;
  detail: string;
  receipt?: string;
  outcome?: RowOutcome;
  searchToken?: string;
}

const outcomeStyles: Record<RowOutcome, [string, Tone]> = {
  [RowOutcome.UNSPECIFIED]: ["Unknown", "warn"],
  [RowOutcome.ERASED]: ["Erased", "good"],
  [RowOutcome.WOULD_ERASE]: ["Will be erased", "accent"],
  [RowOutcome.ALREADY_ERASED]: ["Already erased", "quiet"],
  [RowOutcome.NOT_FOUND]: ["Not found", "warn"],
  [RowOutcome.AMBIGUOUS]: ["Ambiguous", "warn"],
  [RowOutcome.RETURNED]: ["Returned", "warn"],
  [RowOutcome.ERASING]: ["Erasing", "accent"],
};

const formatCustomerKey = (key: ErasureRow["customer"]) => (key ? `${key.name}=${key.value}` : "");

const columns: Column<RowResult>[] = [
  {
    key: "line",
    title: "Line",
    render: ({ row }) => formatNumber(row.line),
    saved: [["Line", ({ row }) => Number(row.line)]],
  },
  {
    key: "customer",
    title: "Identifier",
    main: true,
    render: ({ row }) => <span className={style.cell}>{formatCustomerKey(row.customer)}</span>,
    saved: [["Identifier", ({ row }) => formatCustomerKey(row.customer)]],
  },
  {
    key: "result",
    title: "Result",
    render: ({ label, tone }) => <Tag tone={tone}>{label}</Tag>,
    saved: [
      ["Result", ({ label }) => label],
      ["Receipt", ({ receipt }) => receipt],
    ],
  },
  {
    key: "detail",
    title: "Details",
    render: ({ detail }) => <span className={style.cell}>{detail && toSentence(detail)}</span>,
    saved: [["Details", ({ detail }) => detail]],
  },
];

async function processErasureRow(row: ErasureRow, request: Parameters<typeof eraseRow>[0]): Promise<RowResult> {
  if (!row.customer) return { row, label: "Invalid", tone: "warn", detail: row.error };
  if (row.repeats > 0n) return { row, label: "Duplicate", tone: "quiet", detail: `same as line ${row.repeats}` };
  const { outcome, receipt, detail, records, needsReview, searchToken } = await eraseRow(request);
  const [label, tone] = outcomeStyles[outcome];
  const others = records.filter(({ key }) => formatCustomerKey(key) !== formatCustomerKey(row.customer));
  const details = [
    ...others.map(({ covered, key, why }) => `${covered ? "covers" : "keeps"} ${formatCustomerKey(key)} (${why})`),
    detail,
  ];
  return {
    row,
    label,
    tone: needsReview ? "warn" : tone,
    detail: details.filter(Boolean).join("; "),
    receipt,
    outcome,
    searchToken,
  };
}

export default function EraseFileDialog({ workspace, close }: { workspace: string; close: () => void }) {
  const who = useActorFields();
  const [file, setFile] = useState<File>();
  /** The file as the server last read it, with the encoding for the next check. */
  const [sent, setSent] = useState<TextFile>();
  const [options, setOptions] = useState({ column: "", identifier: "", keyOnly: false });
  const [progress, setProgress] = useState<{ results: RowResult[]; total: number; notes: string[] }>();
  // Erasing uses the rows that were checked, even if the file has changed on disk since.
  const checked = useRef<{ rows: ErasureRow[]; notes: string[] }>({ rows: [], notes: [] });
  const shown = useRef<RowResult[]>([]);
  const isOpen = useRef(true);
  useEffect(() => {
    isOpen.current = true;
    return () => {
      isOpen.current = false;
    };
  }, []);
  const run = useWrite(async (dryRun: boolean) => {
    if (dryRun) {
      setProgress(undefined);
      const buffer = await file?.arrayBuffer().catch(() => undefined);
      if (!file || !buffer) throw new OperationError(clientSideError("The file could not be read", "Select it again."));

      const content = new Uint8Array(buffer);
      const encoding = sent?.encoding ?? "";
      setSent({ name: file.name, content, encoding });
      const names = { column: options.column.trim(), identifier: options.identifier.trim() };
      const request = { workspace, file: content, encoding, ...names };
      checked.current = await callWrite(ErasureLists.method.read, request, 60_000);
    }
    const { rows, notes } = checked.current;
    const scope = options.keyOnly ? RecordScope.KEY_ONLY : RecordScope.UNSPECIFIED;
    const [actor, reason] = [who.actor(), who.reason];
    let results: RowResult[] = [];
    for (let at = 0; at < rows.length && isOpen.current; at += CONCURRENT_ROWS) {
      const some = rows.slice(at, at + CONCURRENT_ROWS);
      const each = some.map(async (row, index) => {
        // Only the rows and records that the dry run showed are erased.
        const before = dryRun ? undefined : shown.current[at + index];
        if (before && before.outcome !== RowOutcome.WOULD_ERASE) return before;
        const pageToken = before?.searchToken;
        return processErasureRow(row, { workspace, customer: row.customer, actor, reason, dryRun, scope, pageToken });
      });
      results = results.concat(await Promise.all(each));
      setProgress({ results, total: rows.length, notes });
    }
    if (dryRun) shown.current = results;
    else void refreshAll();
  });
  const restart = () => {
    run.reset();
    setProgress(undefined);
  };
  const edit = (changed: Partial<typeof options>) => {
    setOptions({ ...options, ...changed });
    restart();
  };
  const results = progress?.results ?? [];
  const countWithOutcome = (outcome: RowOutcome) => results.filter((result) => result.outcome === outcome).length;
  const due = countWithOutcome(RowOutcome.WOULD_ERASE);
  const doubtful = results.filter(({ tone }) => tone === "warn").length;
  const tooLarge = file !== undefined && file.size > MAX_FILE_BYTES;
  const refusal = encodingRefusal(run.error);
  const isChecked = run.done && run.input === true;
  return (
    <Dialog title="Erase from a file" close={close} wide>
      <div className={style.body}>
        <TextField
          label="File"
          type="file"
          accept=".csv,.tsv,.txt,.xlsx,.parquet,.json,.jsonl,.gz,.zip,text/*"
          hint="A CSV or Excel file, or one identifier per line. Running it again with the same reason erases nothing more."
          error={tooLarge ? "Split this file into files of up to 8 MiB." : undefined}
          disabled={run.busy}
          onChange={({ target }) => {
            setFile(target.files?.[0]);
            setSent(undefined);
            restart();
          }}
        />
        {sent && (
          <EncodingField
            file={sent}
            refusal={refusal}
            disabled={run.busy}
            choose={(encoding) => {
              setSent({ ...sent, encoding });
              restart();
            }}
          />
        )}
        <div className={style.filters}>
          <TextField
            label="Column (optional)"
            placeholder="Detect automatically"
            value={options.column}
            disabled={run.busy}
            onChange={({ target }) => edit({ column: target.value })}
          />
          <TextField
            label="Identifier name (optional)"
            placeholder="From the heading"
            value={options.identifier}
            disabled={run.busy}
            onChange={({ target }) => edit({ identifier: target.value })}
          />
        </div>
        <Checkbox
          label="Match customer keys and linked identifiers only"
          hint="Much faster in a large workspace, but misses customers who have the value as an attribute."
          checked={options.keyOnly}
          disabled={run.busy}
          onChange={({ target }) => edit({ keyOnly: target.checked })}
        />
        {who.fields}
        {run.error && refusal === undefined && <ErrorBox error={run.error} />}
        {progress?.notes.map((note) => (
          <p key={note}>{toSentence(note)}</p>
        ))}
        {progress && run.busy && (
          <p role="status">
            {formatNumber(results.length)} of {pluralise(progress.total, "row")} done. Closing this dialog stops the
            rest.
          </p>
        )}
        {run.done && (
          <Notice tone={isChecked || doubtful > 0 ? "warn" : "good"}>
            {isChecked
              ? `${pluralise(due, "row")} will be erased. This cannot be undone, even from a backup.`
              : `${pluralise(countWithOutcome(RowOutcome.ERASED), "row")} erased.`}
            {doubtful > 0 && ` ${pluralise(doubtful, "row needs", "rows need")} attention.`}
          </Notice>
        )}
        <div className={style.buttons}>
          <Button disabled={!file || tooLarge || run.busy} onClick={() => run.run(true)}>
            Dry run
          </Button>
          <Button
            look="danger"
            disabled={!isChecked || due === 0 || who.needs.length > 0}
            onClick={() => run.run(false)}
          >
            Erase customers
          </Button>
        </div>
        {results.length > 0 && !run.busy && (
          <Table
            caption="Results"
            file="erasures"
            columns={columns}
            rows={results}
            keyOf={({ row }) => String(row.line)}
          />
        )}
      </div>
    </Dialog>
  );
}
