// Adds a file of addresses to the suppression list. The server detects its separator and columns.
import { create } from "@bufbuild/protobuf";
import { useState } from "react";
import { Link, type WorkspaceRoute } from "../../routing";
import { Button, buttonClass, ErrorBox, LoadingSkeleton, Page, Panel, TextField } from "../../components";
import { ConsentColumns } from "../../components/consent-columns";
import { ReasonField } from "../../consent/reason-field";
import { pluralise } from "../../format/numbers";
import {
  type ImportJob,
  ImportJobState,
  previewImport,
  type SuppressionImportOptions,
  SuppressionImportOptionsSchema,
  SuppressionImportSummarySchema,
  usePreview,
} from "../../api/customers/imports";
import { SuppressionReason } from "../../api/messaging/suppressions";
import { ButtonHint, FileFields, ReadingNotes, ReadingProblem } from "./file-fields";
import { ImportFlow, type Outcome } from "./flow";
import style from "./imports.module.css";
import { describeSuppressions, TABLE_EXTENSIONS } from "./kinds";
import { type ImportState, useImport } from "./use-import";

const defaults = create(SuppressionImportOptionsSchema, { reason: SuppressionReason.UNSUBSCRIBED });

const toOptions = (value: SuppressionImportOptions) =>
  ({ kind: { case: "suppressions", value: { ...value, column: value.column.trim() } } }) as const;

function SuppressionForm({ state, job }: { state: ImportState; job: ImportJob }) {
  const [choices, setChoices] = useState(job.options?.kind.case === "suppressions" ? job.options.kind.value : defaults);
  const change = (changed: Partial<SuppressionImportOptions>) => setChoices({ ...choices, ...changed });
  const options = toOptions(choices);
  const preview = (signal: AbortSignal) => previewImport(job, options, signal);
  const {
    data: reading,
    isCurrent,
    isReading,
    error,
    again,
  } = usePreview(job.id, JSON.stringify(options), preview, state.isEditing);
  if (!reading) return error ? <ErrorBox error={error} again={again} /> : <LoadingSkeleton what="Reading the file" />;

  return (
    <>
      <FileFields
        job={job}
        reading={reading}
        isCurrent={isCurrent}
        choices={choices}
        choose={(next) => change({ ...next, consent: [] })}
      />
      <ReadingNotes notes={[...reading.warnings, ...reading.notes]} />
      <Panel title="Addresses">
        <div className={style.stack}>
          <div className={style.fields}>
            <TextField
              label="Address column (optional)"
              placeholder="Detect automatically"
              value={choices.column}
              onChange={({ target }) => change({ column: target.value })}
            />
            <ReasonField
              label="Reason for rows that give none"
              value={choices.reason || defaults.reason}
              set={(reason) => change({ reason })}
            />
          </div>
          {reading.consentColumns.length > 0 && (
            <ConsentColumns
              columns={reading.consentColumns}
              answers={choices.consent}
              set={(consent) => change({ consent })}
            />
          )}
        </div>
      </Panel>
      {error && <ErrorBox error={error} again={again} />}
      <ReadingProblem reading={reading} />
      <div className={style.buttons}>
        <Button look="primary" disabled={!isCurrent || reading.problem !== ""} onClick={() => state.review(options)}>
          Review
        </Button>
        <ButtonHint isReading={isReading}>Nothing changes until you confirm.</ButtonHint>
      </div>
    </>
  );
}

function suppressionOutcome({ summary, state }: ImportJob): Outcome {
  const counts = summary?.kind.case === "suppressions" ? summary.kind.value : create(SuppressionImportSummarySchema);
  const found = counts.added + counts.existing;
  return {
    headline:
      state === ImportJobState.REVIEWED
        ? `${pluralise(found, "address", "addresses")} will be on the suppression list.`
        : describeSuppressions(counts),
    confirm: found > 0n ? "Import" : undefined,
    next: (
      <Link to={{ page: "suppressions" }} className={buttonClass({ look: "primary" })}>
        View the list
      </Link>
    ),
  };
}

export default function SuppressionImportPage({
  place,
}: {
  place: Extract<WorkspaceRoute, { page: "suppression-import" }>;
}) {
  const state = useImport(place);
  return (
    <Page
      title="Import a suppression list"
      named="Import a suppression list"
      beside="Addresses that must not be contacted"
    >
      <ImportFlow
        state={state}
        defaults={toOptions(defaults)}
        file={{
          label: "List of addresses",
          hint: "A CSV or Excel file, or one address per line. Subscribed contacts are skipped.",
          accept: TABLE_EXTENSIONS,
        }}
        renderForm={(job) => <SuppressionForm state={state} job={job} />}
        outcome={suppressionOutcome}
      />
    </Page>
  );
}
