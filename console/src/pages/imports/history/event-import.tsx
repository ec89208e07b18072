// Imports a file of events or orders. The server reads the file and proposes which columns to use.
import { create } from "@bufbuild/protobuf";
import { type ReactNode, useState } from "react";
import { usePermissions } from "../../../routing";
import {
  CliEquivalent,
  Button,
  Notice,
  Panel,
  MutedText,
  TextField,
  ErrorBox,
  LoadingSkeleton,
} from "../../../components";
import { ConsentColumns, hasQuestions } from "../../../components/consent-columns";
import { EncodingField } from "../../../components/encoding-field";
import { newIdempotencyId } from "../../../format/ids";
import { formatBytes, pluralise } from "../../../format/numbers";
import { call, useApiQuery, useDebounced } from "../../../api";
import { type EventLogMapping, EventLogMappingSchema, EventLogs } from "../../../api/signals/event-logs";
import { cliCommand } from "./command";
import { LogFields } from "./log-choice";
import style from "./log-import.module.css";
import { MappingForm, type TableShape } from "./mapping";
import { refersToCommand, rewordForConsole } from "./messages";
import { FirstOrders, ShopExportPanel } from "./orders";
import { firstDefinition, type LogChoices, planLog } from "./plan";
import { FirstEvents, RejectedRows } from "./preview";
import { ImportRun } from "./run";
import { TIMEOUT_MS } from "./send";

const MAX_FILE_BYTES = 15 * 1024 * 1024;
const ACCEPTED_EXTENSIONS =
  ".csv,.tsv,.txt,.xlsx,.xlsm,.parquet,.json,.jsonl,.ndjson,.xes,.xml,.jsonocel,.xmlocel,.gz,.xz,.zip";

interface Upload {
  id: string;
  name: string;
  content?: Uint8Array;
  error?: string;
}

async function readUpload(file: File): Promise<Upload> {
  const upload = { id: newIdempotencyId(), name: file.name };
  if (file.size > MAX_FILE_BYTES)
    return {
      ...upload,
      error: `This file is ${formatBytes(file.size)}. Compress it, or import it from the command line.`,
    };
  try {
    return { ...upload, content: new Uint8Array(await file.arrayBuffer()) };
  } catch {
    return { ...upload, error: "The file could not be read. Select it again." };
  }
}

interface MappingChoices {
  mapping: EventLogMapping;
  /** Whether the server is to choose the columns. */
  propose: boolean;
  /** Set once the user has chosen one. */
  shape?: TableShape;
  /** Whether the user has said that the file is not the shop's export that it looks like. */
  isOwnList?: boolean;
}

const withoutGathering = { gather: "", orderTotal: "", itemTotal: "", itemPrice: "", itemQuantity: "" };

interface PreviewRequest {
  workspace: string;
  fileName: string;
  definition: string;
  mapping: EventLogMapping;
}

/** Previews a file, and does so again if its log or activity turns out to be another. */
async function previewFile(request: PreviewRequest, choices: LogChoices, signal: AbortSignal) {
  const first = await call(EventLogs.method.preview, request, signal, TIMEOUT_MS);
  const plan = planLog(request.fileName, choices, first);
  const { constantActivity } = first.mapping ?? request.mapping;
  const isAsPlanned =
    plan.definition === request.definition && (plan.activity ?? constantActivity) === constantActivity;

  const mapping = { ...request.mapping, constantActivity: plan.activity ?? constantActivity };
  const planned = { ...request, definition: plan.definition, mapping };
  const preview = isAsPlanned ? first : await call(EventLogs.method.preview, planned, signal, TIMEOUT_MS);
  return { preview, plan, proposed: { ...(preview.mapping ?? request.mapping), constantActivity } };
}

function LogImportForm({
  workspace,
  upload,
  setBusy,
}: {
  workspace: string;
  upload: Upload;
  setBusy: (is: boolean) => void;
}) {
  const can = usePermissions();
  const [choices, setChoices] = useState<MappingChoices>(() => ({
    mapping: create(EventLogMappingSchema),
    propose: true,
  }));
  const [log, setLog] = useState<LogChoices>({});
  const [isRunning, setRunning] = useState(false);
  const file = { workspace, file: upload.content, fileName: upload.name };
  const forServer = (mapping: EventLogMapping, shape?: TableShape): EventLogMapping => ({
    ...mapping,
    ...((shape === "stages" || mapping.gather === "") && withoutGathering),
    stageColumns: shape === "events" ? [] : mapping.stageColumns,
    missing: mapping.missing.map((value) => value.trim()).filter((value) => value !== ""),
  });

  const wanted = JSON.stringify([choices, log]);
  const isSettled = useDebounced(wanted, 300) === wanted;
  const request = {
    ...file,
    definition: firstDefinition(upload.name, log),
    mapping: forServer(choices.mapping, choices.shape),
    propose: choices.propose,
    proposeOrders: !choices.isOwnList,
  };
  const read = useApiQuery(
    ["event-log", upload.id, wanted],
    async (signal) => ({ wanted, ...(await previewFile(request, log, signal)) }),
    { every: false, keep: 2, when: isSettled && !isRunning },
  );
  if (!read.data)
    return read.error ? (
      <ErrorBox error={read.error} again={read.again} />
    ) : (
      <LoadingSkeleton what="Reading the file" />
    );

  const { preview, plan, proposed } = read.data;
  const { definition } = plan;
  const isCurrent = read.data.wanted === wanted;
  const { sheet, encoding } = isCurrent ? proposed : choices.mapping;
  // An earlier log's activity is not among the choices, so that choosing another log drops it.
  const own = choices.propose ? { ...proposed, sheet, encoding } : choices.mapping;
  const mapping = log.namesActivity ? own : { ...own, constantActivity: plan.activity ?? own.constantActivity };
  const shape = choices.shape ?? (mapping.stageColumns.length > 0 ? "stages" : "events");
  const change = (changed: Partial<EventLogMapping>, propose = false) => {
    if (propose || changed.constantActivity !== undefined) setLog({ ...log, namesActivity: !propose });
    setChoices({
      ...choices,
      mapping: { ...own, ...changed, ...(propose && { consent: [], constantActivity: "" }) },
      propose,
      shape: propose ? undefined : shape,
    });
  };
  const setShape = (next: TableShape) => {
    const all = preview.columns.map(({ stage }) => stage).filter((stage) => stage !== "");
    const stageColumns = mapping.stageColumns.length > 0 ? mapping.stageColumns : all;
    setChoices({ ...choices, mapping: { ...own, stageColumns }, propose: false, shape: next });
  };
  const mapManually = () => setChoices({ mapping: { ...own, ordersOf: "" }, propose: true, isOwnList: true });
  const run = (is: boolean) => {
    setRunning(is);
    setBusy(is);
  };
  const chosen = forServer(mapping, shape);
  if (isRunning) return <ImportRun request={{ ...file, definition, mapping: chosen }} back={() => run(false)} />;

  const isShopExport = mapping.ordersOf !== "";
  const noun = isShopExport || chosen.gather !== "" ? "order" : "event";
  const lacksStages = shape === "stages" && mapping.stageColumns.length === 0;
  const problem = lacksStages ? "choose at least one stage" : preview.problem;
  const lacking = [
    "signals.send",
    ...(preview.titles.length > 0 ? ["signals.define"] : []),
    ...(preview.suppressions > 0n ? ["executions.act"] : []),
  ].find((one) => !can(one));
  const messages = [...preview.notes, ...preview.rejections.map(({ reason }) => reason)];
  const isReady = isCurrent && problem === "" && preview.definitionProblem === "" && preview.events > 0n;
  const refusal = preview.needsEncoding ? preview.problem : undefined;
  const hasMappingChoices = preview.columns.length > 0 || preview.sheets.length > 1 || preview.format === "ocel";
  return (
    <>
      {upload.content && (refusal !== undefined || encoding !== "") && (
        <Panel>
          <EncodingField
            file={{ name: upload.name, content: upload.content, encoding }}
            refusal={isCurrent || encoding === "" ? refusal : undefined}
            choose={(next) => change({ encoding: next }, true)}
          />
        </Panel>
      )}
      {isShopExport ? (
        <ShopExportPanel preview={preview} mapping={mapping} change={change} mapManually={mapManually} />
      ) : (
        hasMappingChoices && (
          <Panel title="Columns">
            <MappingForm preview={preview} mapping={mapping} shape={shape} setShape={setShape} change={change} />
          </Panel>
        )
      )}
      {preview.consentColumns.length > 0 && (
        <Panel title="Consent" beside={<MutedText>Opt-outs in the file are recorded</MutedText>}>
          <ConsentColumns
            columns={preview.consentColumns}
            answers={mapping.consent}
            set={(consent) => change({ consent })}
          />
        </Panel>
      )}
      {read.error && <ErrorBox error={read.error} again={read.again} />}
      {problem === "" ? (
        <>
          {preview.notes
            .filter((note) => !preview.routineNotes.includes(note))
            .map((note) => (
              <Notice key={note} tone="warn">
                {rewordForConsole(note)}
              </Notice>
            ))}
          {preview.orders ? (
            <FirstOrders preview={preview} orders={preview.orders} />
          ) : (
            preview.events > 0n && <FirstEvents preview={preview} />
          )}
          {preview.events + preview.rejected === 0n && <Notice tone="bad">The file has no {noun}s to import.</Notice>}
          <RejectedRows preview={preview} most={5} />
          <Panel title="Import">
            <div className={style.stack}>
              {!isShopExport && (
                <LogFields preview={preview} plan={plan} choices={log} choose={(next) => setLog({ ...log, ...next })} />
              )}
              <div className={style.buttons}>
                <Button
                  look="primary"
                  needs={lacking}
                  disabled={!isReady || plan.needsChoice}
                  onClick={() => run(true)}
                >
                  Import {pluralise(Number(preview.events), noun)}
                </Button>
                <MutedText>
                  {noun === "order"
                    ? "This starts no journey, sends nothing, and skips the orders that are already here."
                    : "Events are imported as history: journeys that use them catch up. They send nothing for the past, but do send the messages that are not due yet."}
                </MutedText>
              </div>
            </div>
          </Panel>
          <CliEquivalent needed={messages.some(refersToCommand)}>
            {cliCommand(upload.name, chosen, definition, preview)}
          </CliEquivalent>
        </>
      ) : (
        !preview.needsEncoding &&
        !hasQuestions(preview.consentColumns) && (
          <Notice tone="bad">
            {preview.format === "" && "This file cannot be read. "}
            {rewordForConsole(problem)}
          </Notice>
        )
      )}
    </>
  );
}

interface EventImportProps {
  workspace: string;
  /** The label and hint of the file field. */
  label: string;
  hint: string;
  /** Shown until a file has been chosen. */
  children?: ReactNode;
}

export function EventImport({ workspace, label, hint, children }: EventImportProps) {
  const [upload, setUpload] = useState<Upload>();
  const [isBusy, setBusy] = useState(false);
  return (
    <>
      {/* Hidden rather than removed, so that the file input keeps its file. */}
      <div className={style.stack} hidden={isBusy}>
        <Panel title="File">
          <div className={style.stack}>
            {!upload?.content && children}
            <TextField
              label={label}
              type="file"
              accept={ACCEPTED_EXTENSIONS}
              hint={hint}
              error={upload?.error}
              onChange={({ target }) => {
                const [chosen] = target.files ?? [];
                if (chosen) void readUpload(chosen).then(setUpload);
                else setUpload(undefined);
              }}
            />
          </div>
        </Panel>
      </div>
      {upload?.content && <LogImportForm key={upload.id} workspace={workspace} upload={upload} setBusy={setBusy} />}
    </>
  );
}
