// Exports signals, stage visits, executions, merges or messages as a file.
import { useEffect, useId, useRef, useState } from "react";
import type { WorkspaceRoute } from "../../routing";
import { Journeys, useRead } from "../../api";
import { toApiError } from "../../api/core/errors";
import { ExportFormat, type ExportProgress, ExportTable, exportTable } from "../../api/analytics/exports";
import { useCatalogue } from "../../api/signals/catalogue";
import { useSignalTitles } from "../../api/signals/signal-titles";
import {
  CliEquivalent,
  Button,
  CopyableCommand,
  ErrorBox,
  Notice,
  Page,
  Panel,
  SelectField,
  TextField,
  useWrite,
} from "../../components";
import { downloadBlob } from "../../components/csv";
import { bindInput } from "../../components/submit";
import { pluralise } from "../../format/numbers";
import { shellQuote } from "../../format/shell";
import { journeyTitle } from "../../format/states";
import { toMicros, parseDay, zoneName } from "../../format/times";
import style from "./export.module.css";

const exportTables = {
  signals: [ExportTable.SIGNALS, "Signals", "One row per recorded signal, with its data."],
  visits: [ExportTable.VISITS, "Stage visits", "One row per stay in a stage, with its duration and the next stage."],
  executions: [
    ExportTable.EXECUTIONS,
    "Executions",
    "One row per record in a journey, with its outcome and variables.",
  ],
  merges: [ExportTable.MERGES, "Merges", "One row per identifier that was linked to a customer or unlinked."],
  messages: [
    ExportTable.MESSAGES,
    "Messages",
    "One row per event of a message, such as being sent, skipped or opened.",
  ],
} as const;

const exportFormats = {
  xlsx: [ExportFormat.XLSX, "Excel", "For spreadsheets. Identifiers such as 007 and +15550100 stay text."],
  csv: [ExportFormat.CSV, "CSV", "For any tool. A spreadsheet may turn identifiers into numbers."],
  jsonl: [ExportFormat.JSONL, "JSON Lines", "One JSON object per line."],
  parquet: [ExportFormat.PARQUET, "Parquet", "For data warehouses, DuckDB and pandas."],
} as const;

const toOptions = (all: Record<string, readonly [number, string, string]>) =>
  Object.entries(all).map(([key, [, title]]) => (
    <option key={key} value={key}>
      {title}
    </option>
  ));

/** Reads a list of titles, types and patterns. A title may contain spaces, and commas if it is alone. */
function parseTypes(text: string, typeOf: (name: string) => string | undefined): string[] {
  const names = typeOf(text.trim()) === undefined ? text.split(",") : [text];
  return names
    .map((name) => name.trim())
    .filter(Boolean)
    .map((name) => typeOf(name) ?? name);
}

export default function ExportPage({ place }: { place: Extract<WorkspaceRoute, { page: "export" }> }) {
  const { workspace } = place;
  const known = useRead(Journeys.method.list, { workspace }, { every: false }).data?.journeys ?? [];
  const [table, setTable] = useState<keyof typeof exportTables>("visits");
  const [format, setFormat] = useState<keyof typeof exportFormats>("xlsx");
  const [journey, setJourney] = useState(place.journey ?? "");
  const [typeText, setTypeText] = useState("");
  const [first, setFirst] = useState("");
  const [last, setLast] = useState("");
  const [after, setAfter] = useState("");
  const [reported, setReported] = useState<ExportProgress>();
  const titles = useSignalTitles(workspace);
  const received = useCatalogue(workspace).data?.types.map(({ type }) => type) ?? [];
  const typeOf = (name: string) => (received.includes(name) ? name : titles.typeOf(name));
  const suggestionsId = useId();
  const abort = useRef<AbortController>(undefined);
  const cancel = () => abort.current?.abort();
  useEffect(() => () => abort.current?.abort(), []);

  const journeys = table === "merges" || journey === "" ? [] : [journey];
  const types = table === "signals" ? parseTypes(typeText, typeOf) : [];
  const [since, until] = [parseDay(first), parseDay(last, 1)];
  const file = `${table}.${format}`;
  const {
    submit,
    busy,
    error,
    data: done,
  } = useWrite(async () => {
    const { signal } = (abort.current = new AbortController());
    setReported({ rows: 0n, progress: 0 });
    const period = { since: since && toMicros(since), until: until && toMicros(until) };
    const request = {
      workspace,
      selection: { table: exportTables[table][0], journeys, types, ...period },
      after: after.trim(),
    };
    const report = ({ rows, progress }: ExportProgress) => setReported({ rows, progress });
    try {
      const { content, ...result } = await exportTable(request, exportFormats[format][0], report, signal);
      downloadBlob(file, content);
      return result;
    } catch (thrown) {
      if (signal.aborted) return undefined;
      throw thrown;
    }
  }, toApiError);
  const running = busy ? reported : undefined;
  const command = [
    `sojourn export ${table}`,
    workspace !== "default" && `--workspace ${workspace}`,
    ...journeys.map((name) => `--journey ${shellQuote(name)}`),
    ...types.map((type) => `--type ${shellQuote(type)}`),
    since && `--since ${since.toISOString()}`,
    until && `--until ${until.toISOString()}`,
    after.trim() && `--after ${shellQuote(after.trim())}`,
    `--output ${file}`,
  ];
  const choices = journey === "" || known.some(({ name }) => name === journey) ? known : [{ name: journey, title: "" }];

  return (
    <Page title="Export history" named="Export history" beside="Exports are recorded in the audit trail">
      <Panel>
        <form className={style.form} onSubmit={submit}>
          <div className={style.pair}>
            <SelectField
              label="Table"
              hint={exportTables[table][2]}
              {...bindInput(table, (key) => setTable(key as typeof table))}
            >
              {toOptions(exportTables)}
            </SelectField>
            <SelectField
              label="Format"
              hint={exportFormats[format][2]}
              {...bindInput(format, (key) => setFormat(key as typeof format))}
            >
              {toOptions(exportFormats)}
            </SelectField>
          </div>
          {table !== "merges" && (
            <div className={style.pair}>
              <SelectField label="Journey" {...bindInput(journey, setJourney)}>
                <option value="">All journeys</option>
                {choices.map((one) => (
                  <option key={one.name} value={one.name}>
                    {journeyTitle(one)}
                  </option>
                ))}
              </SelectField>
              {table === "signals" && (
                <TextField
                  label="Signal types"
                  placeholder="All types"
                  hint="Separated by commas. For example: Order placed, cart.*"
                  list={suggestionsId}
                  {...bindInput(typeText, setTypeText)}
                />
              )}
              <datalist id={suggestionsId}>
                {received.map((type) => (
                  <option key={type}>{titles.of(type)}</option>
                ))}
              </datalist>
            </div>
          )}
          <div className={style.pair}>
            <TextField
              label="First day"
              type="date"
              hint={`Selects rows by their start, in ${zoneName()} time. The file uses UTC.`}
              {...bindInput(first, setFirst)}
            />
            <TextField label="Last day" type="date" min={first} {...bindInput(last, setLast)} />
          </div>
          <TextField
            label="Only changes since"
            code
            hint="Optional. Paste the position of an earlier export with the same table and filters."
            {...bindInput(after, setAfter)}
          />
          <div className={style.run}>
            <Button type="submit" look="primary" disabled={running !== undefined}>
              Export
            </Button>
            {running && (
              <>
                <progress aria-label="Progress" value={running.progress} />
                <span>{pluralise(running.rows, "row")}</span>
                <Button onClick={cancel}>Cancel</Button>
              </>
            )}
          </div>
          {error && <ErrorBox error={error} />}
          {done && (
            <>
              <Notice tone={done.rows > 0n ? "good" : "warn"}>
                Exported {pluralise(done.rows, "row")}.{done.rows === 0n && " Nothing matches these choices."}
              </Notice>
              {done.notes.map((note) => (
                <Notice key={note} tone="warn">
                  Note: {note}.
                </Notice>
              ))}
              <details>
                <summary>Position for the next export</summary>
                <CopyableCommand what="the position">{done.position}</CopyableCommand>
              </details>
            </>
          )}
        </form>
      </Panel>
      <CliEquivalent>{command.filter(Boolean).join(" ")}</CliEquivalent>
    </Page>
  );
}
