// Whom an enrolment from a file would enrol and contact, or has enrolled.
import { create } from "@bufbuild/protobuf";
import { Link } from "../../../routing";
import { buttonClass, Notice } from "../../../components";
import { missingFieldsWarning } from "../../../components/signal-data";
import { LiveJourneyEmails } from "../../../email/journey-emails";
import { pluralise, formatNumber } from "../../../format/numbers";
import { readJson } from "../../../api";
import { type AudienceColumn, ColumnRole } from "../../../api/audiences/audiences";
import {
  type EnrolmentImportSummary,
  EnrolmentImportSummarySchema,
  type ImportJob,
  ImportJobState,
  type ImportReading,
  previewImport,
  usePreview,
} from "../../../api/customers/imports";
import { useTitleLookup } from "../../../api/journeys/titles";
import { useSignalTitles } from "../../../api/signals/signal-titles";
import type { Outcome } from "../flow";
import style from "../imports.module.css";
import { formatPeople, largestFirst } from "../kinds";

const ENROLMENT_WORDS = {
  finished: "Enrolment finished",
  nobody: "There is nobody new to enrol.",
  planned: "will be enrolled",
  done: "enrolled",
  notContacted: "enrolled but not contacted",
  confirm: "Enrol",
};
const SIGNAL_WORDS: typeof ENROLMENT_WORDS = {
  finished: "Signal sent",
  nobody: "There is nobody to send the signal to.",
  planned: "will get the signal",
  done: "got the signal",
  notContacted: "not contacted",
  confirm: "Send the signal to",
};

const wordsFor = ({ toEnrolled }: EnrolmentImportSummary) => (toEnrolled ? SIGNAL_WORDS : ENROLMENT_WORDS);

export const savedEnrolment = (job: ImportJob | undefined) =>
  job?.options?.kind.case === "enrolment" ? job.options.kind.value : undefined;

/** The values that everyone's signal gets. */
export function savedSignalData(job: ImportJob): Record<string, unknown> {
  const data = savedEnrolment(job)?.data;
  return data?.length ? (readJson(data) as Record<string, unknown>) : {};
}

/** The fields that the journey reads, and that no column provides. */
export function unmappedFields(reading: ImportReading | undefined): string[] {
  const provides = (field: string) => (column: AudienceColumn) =>
    column.role === ColumnRole.DATA && column.name === field;
  return reading?.list?.journeyFields.filter((field) => !reading.list?.columns.some(provides(field))) ?? [];
}

function Effects({ job, counts }: { job: ImportJob; counts: EnrolmentImportSummary }) {
  const { workspace } = job;
  const titles = useTitleLookup(workspace);
  const signalTitles = useSignalTitles(workspace);
  const options = savedEnrolment(job);
  const isReview = job.state === ImportJobState.REVIEWED;
  const { enrolled, contacted, subscribed, unknownRecipients, optOuts, toEnrolled } = counts;
  const skipped = largestFirst(counts.skipped);
  const data = savedSignalData(job);
  const ask = (signal: AbortSignal) => previewImport(job, undefined, signal);
  const reading = usePreview(job.id, `review ${job.revision}`, ask, isReview && job.isOwn && !job.reading);
  const missing = unmappedFields(job.reading ?? reading.data).filter((field) => !Object.hasOwn(data, field));
  return (
    <>
      <ul className={style.details}>
        {toEnrolled && options && <li>The signal is “{signalTitles.of(options.type)}”.</li>}
        {contacted > 0n && (
          <li>
            Recipients by consent: {formatNumber(subscribed)} subscribed, {formatNumber(contacted - subscribed)} never
            asked.
          </li>
        )}
        {contacted > 0n && <li>The journey’s conditions, frequency caps and quiet hours still apply.</li>}
        {unknownRecipients > 0n && (
          <li>This includes {formatPeople(unknownRecipients)} whose address is not known yet.</li>
        )}
        {counts.notContacted.map(({ reason, count }) => (
          <li key={reason}>
            {formatPeople(count)} {wordsFor(counts).notContacted}: {reason}.
          </li>
        ))}
        {skipped.map(([reason, count]) => (
          <li key={reason}>
            {formatPeople(count)} skipped: {reason}.
          </li>
        ))}
        {skipped.length > 0 && !!options?.list?.tags.length && (
          <li>People who are skipped get no tag. To tag them too, import the file.</li>
        )}
        {optOuts > 0n && (
          <li>
            {pluralise(optOuts, "opt-out")} {isReview ? "will be recorded" : "recorded"}.
          </li>
        )}
      </ul>
      {largestFirst(counts.otherJourneys).map(([other, count]) => (
        <Notice key={other} tone="warn">
          This may also start or advance {titles.journey(other)} for {formatPeople(count)}.
        </Notice>
      ))}
      {largestFirst(counts.losingItems).map(([attribute, count]) => (
        <Notice key={attribute} tone="warn">
          {formatPeople(count)} {isReview ? "will lose" : "lost"} items of “{attribute}”, which the file replaces.
        </Notice>
      ))}
      {isReview && (enrolled > 0n || toEnrolled) && missing.length > 0 && (
        <Notice tone="warn">{missingFieldsWarning(missing)}</Notice>
      )}
      {isReview && enrolled > 0n && (
        <LiveJourneyEmails workspace={workspace} journey={counts.journey} entryData={JSON.stringify(data)} />
      )}
    </>
  );
}

export function enrolmentOutcome(job: ImportJob, journeyTitle: (name: string) => string): Outcome {
  const counts = job.summary?.kind.case === "enrolment" ? job.summary.kind.value : create(EnrolmentImportSummarySchema);
  const { enrolled, contacted, optOuts } = counts;
  const words = wordsFor(counts);
  const journey = journeyTitle(counts.journey);
  const isReview = job.state === ImportJobState.REVIEWED;

  const result = `${formatPeople(enrolled)} ${isReview ? words.planned : words.done} in ${journey}.`;
  const reach = `${contacted === 0n ? "Nobody" : formatPeople(contacted)} will be contacted.`;
  const withoutEnrolments = optOuts > 0n ? "Record opt-outs" : undefined;
  return {
    headline: enrolled > 0n ? `${result} ${reach}` : isReview ? words.nobody : result,
    details: <Effects job={job} counts={counts} />,
    confirm: enrolled > 0n ? `${words.confirm} ${formatPeople(enrolled)}` : withoutEnrolments,
    finished: words.finished,
    next: counts.journey !== "" && (
      <Link to={{ page: "journey", name: counts.journey }} className={buttonClass({ look: "primary" })}>
        Open {journey}
      </Link>
    ),
  };
}
