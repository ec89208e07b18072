// Starts a batch on every record that matches the filter, after a dry run.
import { useMemo, useState } from "react";
import { type Filter, navigate, usePermissions } from "../../routing";
import { Journeys, toApiFilter, useRead } from "../../api";
import {
  Batches,
  type BatchStage,
  DEFAULT_RECORDS_PER_SECOND,
  type Operation,
  operationPermissions,
  type PreviewBatchResponse,
  startBatch,
} from "../../api/executions/batches";
import { useJourneys } from "../../api/journeys/journey";
import { type TitleLookup, useTitleLookup } from "../../api/journeys/titles";
import { useTitledJourney, useWording } from "../../api/signals/wording";
import {
  Checkbox,
  type Column,
  ConfirmDialog,
  Notice,
  SelectField,
  ReadResult,
  Table,
  TextArea,
  TextField,
  useActorFields,
} from "../../components";
import { bindInput } from "../../components/submit";
import { newIdempotencyId } from "../../format/ids";
import { pluralise, formatList, formatNumber } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import { describeActions, describeMove, optionalActions } from "./move-effects";

const bulkOperations = {
  hold: { label: "Pause", verb: "Pause", hint: "Signals, deadlines and unsent messages wait until you resume." },
  resume: { label: "Resume", verb: "Resume", hint: "Queued signals and deadlines are processed, in order." },
  override: { label: "Move to a stage", verb: "Move", hint: "Exit and entry actions run, and may contact customers." },
  stop: { label: "Stop", verb: "Stop", hint: "The customers leave the journey. This can’t be undone." },
  retry: { label: "Retry failed actions", verb: "Retry", hint: "Includes records that have exited." },
  skip: { label: "Skip failed actions", verb: "Skip", hint: "Includes records that have exited." },
  signal: { label: "Send a signal", verb: "Signal", hint: "Each customer receives it once, in all their journeys." },
} as const;
type OperationKind = keyof typeof bulkOperations;

const stageColumns = (titles: TitleLookup): Column<BatchStage>[] => [
  { key: "journey", title: "Journey", render: (row) => titles.journey(row.journey) },
  { key: "stage", title: "Stage", render: (row) => titles.stage(row.journey, row.stage) },
  { key: "count", title: "Records", number: true, render: (row) => formatNumber(row.count) },
];

function DryRunSummary({
  workspace,
  preview,
  rate,
}: {
  workspace: string;
  preview: PreviewBatchResponse;
  rate: number;
}) {
  const { count, atLeast, missingShards, stages } = preview;
  const journeys = stages.map(({ journey }) => journey);
  const columns = stageColumns(useTitleLookup(workspace, journeys));
  if (count === 0n && missingShards.length === 0 && !atLeast) {
    return <Notice tone="warn">This operation applies to none of the matching records.</Notice>;
  }
  const seconds = Math.ceil(Number(count) / rate);
  return (
    <>
      <p role="status">
        <b>
          Dry run: {atLeast || missingShards.length > 0 ? "at least " : ""}
          {pluralise(count, "record")}.
        </b>{" "}
        {seconds > 1 && `The batch will take about ${formatDuration(seconds)}. `}
        Customers who enter later are not included.
      </p>
      <Table caption="Records by stage" columns={columns} rows={stages} keyOf={(r) => `${r.journey} ${r.stage}`} />
    </>
  );
}

/** The journey that records can be moved in, if they are all in one. */
function useSharedJourney(workspace: string, filter: Filter, preview: PreviewBatchResponse | undefined) {
  const names = [...new Set(preview?.stages.map((stage) => stage.journey))];
  const name = names.length === 1 ? names[0] : undefined;
  const journeys = useRead(Journeys.method.list, { workspace }, { every: false }).data?.journeys;
  const live = journeys?.find((journey) => journey.name === name)?.liveVersion;
  const version = filter.version?.length === 1 ? Number(filter.version[0]) : live;
  const wanted = useMemo(() => (name && version ? [{ name, version }] : []), [name, version]);
  const textOf = useJourneys(workspace, wanted);
  return { several: names.length > 1, journey: useTitledJourney(workspace, wanted[0] && textOf(wanted[0])) };
}

export function BulkDialog({ workspace, filter, close }: { workspace: string; filter: Filter; close: () => void }) {
  const can = usePermissions();
  const who = useActorFields();
  // Relative periods are fixed now, so that the batch has the same filter as its dry run.
  const [{ id, selected }] = useState(() => ({ id: newIdempotencyId(), selected: toApiFilter(filter) }));
  const [kind, setKind] = useState<OperationKind>("hold");
  const [to, setTo] = useState("");
  const [type, setType] = useState("");
  const [data, setData] = useState("");
  const [newKey, setNewKey] = useState(false);
  const [rateText, setRateText] = useState(String(DEFAULT_RECORDS_PER_SECOND));
  const rate = /^[1-9]\d{0,5}$/.test(rateText) ? Number(rateText) : undefined;
  // All operations select the same records, except those on failed actions.
  const counted: Operation = { case: kind === "retry" || kind === "skip" ? "skip" : "hold", value: {} };
  const request = { workspace, filter: selected, operation: { operation: counted } };
  const dryRun = useRead(Batches.method.preview, request, { every: 15_000 });
  const { several, journey } = useSharedJourney(workspace, filter, dryRun.data);
  const stages = journey?.stages ?? [];
  const wording = useWording(workspace, journey?.definition);
  const from = dryRun.data?.stages.map(({ stage }) => stage) ?? [];
  const onTheWay = stages
    .filter(({ name }) => from.includes(name))
    .map((stage) => (journey ? describeActions(stage, optionalActions(journey, stage.name, to), wording) : []));
  // A batch asks the same of every record, and one whose stage has no such steps could be refused.
  const canRunSteps = onTheWay.length > 0 && onTheWay.every((steps) => steps.length > 0);
  const [runsSteps, setRunsSteps] = useState(true);
  const operation = (): Operation => {
    if (kind === "override") return { case: kind, value: { to, runActions: canRunSteps && runsSteps } };
    if (kind === "signal") return { case: kind, value: { type: type.trim(), data: data.trim() } };
    return kind === "retry" ? { case: kind, value: { newKey } } : { case: kind, value: {} };
  };
  const start = async () => {
    const by = { id, actor: who.actor(), reason: who.reason };
    const started = await startBatch({ ...request, ...by, operation: { operation: operation() }, rate });
    navigate({ page: "batches", number: started });
  };
  const count = dryRun.data?.count;
  const kinds = (Object.keys(bulkOperations) as OperationKind[]).filter((one) => operationPermissions(one).every(can));
  return (
    <ConfirmDialog
      title="Change all matching records"
      verb={`${bulkOperations[kind].verb} ${count === undefined ? "records" : pluralise(count, "record")}`}
      danger={kind === "stop" || kind === "skip"}
      ready={count !== undefined && count > 0n}
      needs={[
        ...(kind === "override" && to === "" ? ["a stage"] : []),
        ...(kind === "signal" && type.trim() === "" ? ["a signal type"] : []),
        ...(rate === undefined ? ["a rate"] : []),
        ...who.needs,
      ]}
      close={close}
      act={start}
      done="Batch started"
    >
      <SelectField
        label="Operation"
        hint={bulkOperations[kind].hint}
        {...bindInput(kind, (next) => setKind(next as OperationKind))}
      >
        {kinds.map((one) => (
          <option key={one} value={one}>
            {bulkOperations[one].label}
          </option>
        ))}
      </SelectField>
      {kind === "override" && (
        <SelectField
          label="Next stage"
          error={several ? "These records are in several journeys. Filter by one journey first." : undefined}
          {...bindInput(to, setTo)}
        >
          <option value="">Choose a stage</option>
          {stages.map((stage) => (
            <option key={stage.name} value={stage.name}>
              {stage.title}
            </option>
          ))}
        </SelectField>
      )}
      {kind === "override" && journey && to !== "" && <p>{describeMove(journey, from, to, wording)}</p>}
      {kind === "override" && canRunSteps && (
        <Checkbox
          label="Also run the steps on the way"
          hint={formatList(onTheWay.flat())}
          checked={runsSteps}
          onChange={(event) => setRunsSteps(event.target.checked)}
        />
      )}
      {kind === "override" && !canRunSteps && onTheWay.flat().length > 0 && (
        <Notice tone="warn">
          This skips the steps on the way: {formatList(onTheWay.flat())}. To run them, filter by one stage first.
        </Notice>
      )}
      {kind === "signal" && (
        <>
          <TextField
            label="Signal type"
            placeholder="offer.extended"
            spellCheck={false}
            {...bindInput(type, setType)}
          />
          <TextArea label="Data (optional)" hint="A JSON object." rows={2} {...bindInput(data, setData)} />
        </>
      )}
      {kind === "retry" && (
        <Checkbox
          label="Use new idempotency keys"
          hint="Receivers treat the actions as new requests, even if they processed the first ones."
          checked={newKey}
          onChange={(event) => setNewKey(event.target.checked)}
        />
      )}
      <ReadResult read={dryRun} lines={3}>
        {(preview) => (
          <DryRunSummary workspace={workspace} preview={preview} rate={rate ?? DEFAULT_RECORDS_PER_SECOND} />
        )}
      </ReadResult>
      <TextField label="Records per second" inputMode="numeric" {...bindInput(rateText, setRateText)} />
      {who.fields}
    </ConfirmDialog>
  );
}
