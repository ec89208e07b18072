// Runs an import, and shows its progress and its result.
import { useEffect, useEffectEvent, useRef, useState } from "react";
import { Link } from "../../../routing";
import { Button, buttonClass, Notice, Panel, ErrorBox } from "../../../components";
import { RunningJobGuard } from "../../../components/running-job-guard";
import type { ApiError } from "../../../format/api-error";
import { pluralise, formatNumber } from "../../../format/numbers";
import { refreshAll, toApiError } from "../../../api";
import type { EventLogPreview } from "../../../api/signals/event-logs";
import style from "./log-import.module.css";
import { RejectedRows } from "./preview";
import {
  convertToBatches,
  type LogRequest,
  prepareDefinition,
  sendBatch,
  toSeparateEventBatches,
  type ImportTotals,
} from "./send";

interface ImportState {
  phase: "running" | "stopped" | "finished";
  totals: ImportTotals;
  preview?: EventLogPreview;
  /** The batches that are still to be sent, once the file has been converted. */
  batches?: Uint8Array[];
  error?: ApiError;
}

const initialState: ImportState = { phase: "running", totals: { imported: 0, duplicates: 0, refused: 0 } };

function useImport(request: LogRequest) {
  const [state, setState] = useState(initialState);
  const running = useRef<AbortController>(undefined);

  const run = async (from = state) => {
    running.current?.abort();
    const controller = new AbortController();
    running.current = controller;
    const { signal } = controller;
    let { totals, preview, batches } = from;
    const update = (phase: ImportState["phase"], error?: ApiError) => {
      if (running.current === controller) setState({ phase, totals, preview, batches, error });
    };
    update("running");
    let error: ApiError | undefined;
    try {
      if (!preview || !batches) ({ preview, batches } = await convertToBatches(request, signal));
      await prepareDefinition(request.workspace, preview);
      for (let [batch] = batches; batch && !signal.aborted; [batch] = batches) {
        update("running");
        totals = await sendBatch(request.workspace, batch, totals);
        batches = batches.slice(1);
      }
    } catch (thrown) {
      if (!signal.aborted) error = toApiError(thrown);
    }
    update(batches?.length === 0 ? "finished" : "stopped", error);
    void refreshAll();
  };

  const importConflicting = () => {
    const { conflicting = [], duplicates, ...others } = state.totals;
    const totals = { ...others, duplicates: duplicates - conflicting.length };
    void run({ ...state, totals, batches: toSeparateEventBatches(conflicting) });
  };

  const start = useEffectEvent(run);
  useEffect(() => {
    void start();
    return () => running.current?.abort();
  }, []);
  return { ...state, run, importConflicting, stop: () => running.current?.abort() };
}

export function ImportRun({ request, back }: { request: LogRequest; back: () => void }) {
  const { phase, totals, preview, error, run, importConflicting, stop } = useImport(request);
  const isShopExport = Boolean(request.mapping?.ordersOf);
  const noun = isShopExport || request.mapping?.gather ? "order" : "event";
  // A later export of a shop's order may have another status.
  const conflicts = isShopExport ? 0 : (totals.conflicting?.length ?? 0);
  const total = Number(preview?.events ?? 0);
  const done = totals.imported + totals.duplicates + totals.refused;

  if (phase === "running") {
    return (
      <Panel title="Importing">
        <RunningJobGuard />
        <div className={style.stack}>
          <progress aria-label="Importing" max={total || 1} value={preview && done} />
          <p>
            {preview ? `${formatNumber(done)} of ${pluralise(total, noun)}.` : "Reading the file."} Keep this page open
            until the import finishes.
          </p>
          <div className={style.buttons}>
            <Button onClick={stop}>Stop</Button>
          </div>
        </div>
      </Panel>
    );
  }

  return (
    <>
      <Panel title={phase === "finished" ? "Import finished" : "Import stopped"}>
        <div className={style.stack}>
          <p className={style.headline} role="status">
            {pluralise(totals.imported, noun)} imported.
            {totals.duplicates > 0 &&
              ` ${formatNumber(totals.duplicates)} skipped as already ${isShopExport ? "here" : "imported"}.`}
          </p>
          {isShopExport && phase === "finished" && (
            <p>Orders bring no names or consent. If you have not imported your shop’s customers yet, do that too.</p>
          )}
          {totals.refused > 0 && (
            <Notice tone="warn">
              The server refused {pluralise(totals.refused, noun)}. The first reason was: {totals.reason}
            </Notice>
          )}
          {conflicts > 0 &&
            (request.mapping?.id || preview?.format === "cloudevents" ? (
              <Notice tone="warn">
                {pluralise(conflicts, "skipped row has", "skipped rows have")} the ID of an earlier event, but different
                content. Only the first event with each ID counts.
              </Notice>
            ) : (
              <Notice tone="warn">
                {pluralise(conflicts, "skipped row was", "skipped rows were")} imported earlier into another log, or
                with another activity, time or format. Import them only if they record something else, such as a refund.
                Otherwise they would count twice on dashboards.{" "}
                {phase === "finished" && (
                  <Button small onClick={importConflicting}>
                    Import as separate events
                  </Button>
                )}
              </Notice>
            ))}
          {totals.possiblyEdited !== undefined && (
            <Notice tone="warn">
              {pluralise(totals.possiblyEdited, "row")} repeated the customer, activity and time of an earlier event. A
              row that was edited after it was imported counts twice.
            </Notice>
          )}
          {totals.consentWarning && <Notice tone="warn">The file’s {totals.consentWarning}.</Notice>}
          {totals.consentProblem !== undefined && (
            <Notice tone="warn">Some opt-outs were not recorded. The first reason was: {totals.consentProblem}</Notice>
          )}
          {error && <ErrorBox error={error} />}
          {phase === "stopped" && preview && (
            <Notice tone="warn">
              {done < total ? pluralise(total - done, noun) : "Opt-outs"} still to import. Continue now, or upload the
              file again within a week; nothing is imported twice.
            </Notice>
          )}
          <div className={style.buttons}>
            <Button onClick={back}>Back</Button>
            {phase === "stopped" ? (
              <Button look="primary" onClick={() => void run()}>
                Continue
              </Button>
            ) : isShopExport ? (
              <>
                <Link to={{ page: "customer-import" }} className={buttonClass()}>
                  Import customers
                </Link>
                <Link to={{ page: "analytics" }} className={buttonClass()}>
                  Open Analytics
                </Link>
                <Link to={{ page: "new-journey" }} className={buttonClass({ look: "primary" })}>
                  Choose a ready journey
                </Link>
              </>
            ) : (
              <Link to={{ page: "paths", of: request.definition }} className={buttonClass({ look: "primary" })}>
                Open in Path Finder
              </Link>
            )}
          </div>
        </div>
      </Panel>
      {preview && <RejectedRows preview={preview} />}
    </>
  );
}
