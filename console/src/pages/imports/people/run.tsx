// Checks every row, says what would happen, enrols on confirmation, and shows the result.
import { useState } from "react";
import { Link } from "../../../routing";
import { Button, buttonClass, Notice, Panel, ErrorBox } from "../../../components";
import { RunningJobGuard } from "../../../components/running-job-guard";
import { missingFieldsWarning } from "../../../components/signal-data";
import { LiveJourneyEmails } from "../../../email/journey-emails";
import { pluralise, formatNumber } from "../../../format/numbers";
import type { ApiError } from "../../../format/api-error";
import { refreshAll, toApiError } from "../../../api";
import { EnrolmentStatus } from "../../../api/audiences/audiences";
import { useTitleLookup } from "../../../api/journeys/titles";
import { useSignalTitles } from "../../../api/signals/signal-titles";
import style from "./lists.module.css";
import {
  splitIntoBatches,
  type EnrolmentTarget,
  type ContactRow,
  type FileRequest,
  hasStatus,
  isPending,
  optsOut,
  type EnrolmentRow,
  readAllRows,
  recordOptOuts,
  requireAllChecked,
  submitBatch,
  countOccurrences,
} from "./batches";
import { RowProblems } from "./columns";
import { useAbortableJob } from "./use-run";

interface EnrolmentState {
  phase: "checking" | "review" | "enrolling" | "stopped" | "finished";
  /** People who are still to be checked or enrolled. After the check, only those whom the review counted. */
  waiting: EnrolmentRow[];
  settled: EnrolmentRow[];
  /** How many people this phase began with. */
  total: number;
  error?: ApiError;
}

const initialState: EnrolmentState = { phase: "checking", waiting: [], settled: [], total: 0 };

const formatPeopleCount = (count: number) => pluralise(count, "person", "people");
const isEnrolled = hasStatus(EnrolmentStatus.ENROLLED);
const isUndecided = hasStatus(EnrolmentStatus.RETRY);

function useEnrolment(file: FileRequest, campaign: EnrolmentTarget & { workspace: string }) {
  const [state, setState] = useState(initialState);
  // The rows whose opt-outs the review found to be new.
  const [optOuts, setOptOuts] = useState<ContactRow[]>([]);

  const check = async (signal: AbortSignal) => {
    try {
      const all = (await readAllRows(file, signal)).map((row): EnrolmentRow => ({ row }));
      const members = all.filter(({ row }) => row.member);
      const checked = all.filter(({ row }) => !row.member && !row.combined);
      let done = 0;
      for (const batch of splitIntoBatches(members)) {
        checked.push(...requireAllChecked(await submitBatch(campaign, batch, true), isUndecided));
        if (signal.aborted) return;
        done += batch.length;
        setState({ phase: "checking", waiting: members.slice(done), settled: [], total: members.length });
      }
      const contacts = await recordOptOuts(campaign.workspace, all, true);
      setOptOuts(requireAllChecked(contacts, isPending).filter(optsOut));
      const waiting = checked.filter(isEnrolled);
      setState({ phase: "review", waiting, settled: checked.filter((one) => !isEnrolled(one)), total: waiting.length });
    } catch (thrown) {
      if (!signal.aborted) setState((old) => ({ ...old, error: toApiError(thrown) }));
    }
  };

  const { begin, stop } = useAbortableJob(check);

  const enrol = async () => {
    const signal = begin();
    let { waiting, settled } = state;
    const update = (phase: EnrolmentState["phase"], error?: ApiError) =>
      setState({ phase, waiting, settled, total: state.total, error });
    update("enrolling");
    let error: ApiError | undefined;
    let isRecorded = false;
    try {
      isRecorded = !(await recordOptOuts(campaign.workspace, optOuts, false)).some(isPending);
      for (const batch of splitIntoBatches(isRecorded ? state.waiting : [])) {
        const results = await submitBatch(campaign, batch, false);
        const undecided = results.filter(isUndecided).map(({ row }) => row);
        settled = settled.concat(results.filter((one) => !isUndecided(one)));
        waiting = [...batch.filter(({ row }) => undecided.includes(row)), ...waiting.slice(batch.length)];
        if (signal.aborted || undecided.length > 0) break;
        update("enrolling");
      }
    } catch (thrown) {
      error = toApiError(thrown, true);
    }
    update(isRecorded && waiting.length === 0 ? "finished" : "stopped", error);
    void refreshAll();
  };

  const checkAgain = () => {
    setState(initialState);
    void check(begin());
  };
  return { ...state, optOuts: optOuts.length, checkAgain, enrol, stop };
}

const ENROLMENT_WORDS = {
  running: "Enrolling in",
  finished: "Enrolment finished",
  stopped: "Enrolment stopped",
  nobody: "There is nobody new to enrol.",
  planned: "will be enrolled",
  done: "enrolled",
  notContacted: "enrolled but not contacted",
  remaining: "still to enrol. Continue now or upload the file again later; nobody is enrolled twice.",
  confirm: "Enrol",
};
const SIGNAL_WORDS: typeof ENROLMENT_WORDS = {
  running: "Sending the signal in",
  finished: "Signal sent",
  stopped: "Sending stopped",
  nobody: "There is nobody to send the signal to.",
  planned: "will get the signal",
  done: "got the signal",
  notContacted: "not contacted",
  remaining: "still to get the signal. Continue now, or upload the file again.",
  confirm: "Send the signal to",
};

interface Props {
  file: FileRequest;
  campaign: EnrolmentTarget & { workspace: string; journey: string };
  /** Fields that the journey reads, but that the signals will not have. */
  missing: readonly string[];
  back: () => void;
}

export function EnrolmentRun({ file, campaign, missing, back }: Props) {
  const { phase, waiting, settled, total, error, optOuts, checkAgain, enrol, stop } = useEnrolment(file, campaign);
  const titles = useTitleLookup(campaign.workspace);
  const signalTitles = useSignalTitles(campaign.workspace);
  const journey = titles.journey(campaign.journey);
  const words = campaign.toEnrolled ? SIGNAL_WORDS : ENROLMENT_WORDS;

  if (phase === "checking" || phase === "enrolling") {
    const label = phase === "checking" ? "Checking the file" : `${words.running} ${journey}`;
    const done = total - waiting.length;
    return (
      <Panel title={label}>
        {phase === "enrolling" && <RunningJobGuard />}
        <div className={style.stack}>
          {error ? (
            <ErrorBox error={error} again={checkAgain} />
          ) : (
            <>
              <progress aria-label={label} max={total || 1} value={total === 0 ? undefined : done} />
              <p>
                {total > 0 && `${formatNumber(done)} of ${formatPeopleCount(total)}. `}
                {phase === "checking" ? "Nothing is sent yet." : "Keep this page open until it finishes."}
              </p>
            </>
          )}
          <div className={style.buttons}>
            {phase === "checking" ? <Button onClick={back}>Back</Button> : <Button onClick={stop}>Stop</Button>}
          </div>
        </div>
      </Panel>
    );
  }

  const isReview = phase === "review";
  const enrolled = isReview ? waiting : settled.filter(isEnrolled);
  const results = enrolled.flatMap(({ result }) => result ?? []);
  const contacted = results.filter((result) => result.contacted).length;
  const subscribed = results.filter((result) => result.contacted && result.subscribed).length;
  const unknown = results.filter((result) => result.recipientUnknown).length;
  const losingItems = countOccurrences(results.flatMap(({ lostItems }) => lostItems.map(({ attribute }) => attribute)));
  const blocked = countOccurrences(results.map(({ reason }) => reason).filter((reason) => reason !== ""));
  const already = settled.filter(hasStatus(EnrolmentStatus.ALREADY_ENROLLED));
  const rejected = settled
    .filter(hasStatus(EnrolmentStatus.REJECTED))
    .toSorted((a, b) => Number(a.row.line - b.row.line));
  return (
    <>
      <Panel title={isReview ? "Review" : phase === "finished" ? words.finished : words.stopped}>
        <div className={style.stack}>
          <p className={style.headline} role="status">
            {isReview && enrolled.length === 0
              ? words.nobody
              : `${formatPeopleCount(enrolled.length)} ${isReview ? words.planned : words.done} in ${journey}. `}
            {enrolled.length > 0 && `${contacted === 0 ? "Nobody" : formatPeopleCount(contacted)} will be contacted.`}
          </p>
          <ul className={style.details}>
            {campaign.toEnrolled && <li>The signal is “{signalTitles.of(campaign.type ?? "")}”.</li>}
            {contacted > 0 && (
              <li>
                Recipients by consent: {formatNumber(subscribed)} subscribed, {formatNumber(contacted - subscribed)}{" "}
                never asked.
              </li>
            )}
            {contacted > 0 && <li>The journey’s conditions, frequency caps and quiet hours still apply.</li>}
            {unknown > 0 && <li>This includes {formatPeopleCount(unknown)} whose address is not known yet.</li>}
            {blocked.map(([reason, count]) => (
              <li key={reason}>
                {formatPeopleCount(count)} {words.notContacted}: {reason}.
              </li>
            ))}
            {countOccurrences(already.map(({ result }) => result?.reason ?? "")).map(([reason, count]) => (
              <li key={reason}>
                {formatPeopleCount(count)} skipped: {reason}.
              </li>
            ))}
            {already.length > 0 && (file.tags?.length ?? 0) > 0 && (
              <li>People who are skipped get no tag. To tag them too, import the file.</li>
            )}
            {optOuts > 0 && (
              <li>
                {pluralise(optOuts, "opt-out")} {phase === "finished" ? "recorded" : "will be recorded"}.
              </li>
            )}
            {rejected.length > 0 && <li>{pluralise(rejected.length, "row")} rejected, listed below.</li>}
          </ul>
          {countOccurrences(results.flatMap(({ otherJourneys }) => otherJourneys)).map(([other, count]) => (
            <Notice key={other} tone="warn">
              This may also start or advance {titles.journey(other)} for {formatPeopleCount(count)}.
            </Notice>
          ))}
          {losingItems.map(([attribute, count]) => (
            <Notice key={attribute} tone="warn">
              {formatPeopleCount(count)} {isReview ? "will lose" : "lost"} items of “{attribute}”, which the file
              replaces.
            </Notice>
          ))}
          {isReview && (enrolled.length > 0 || campaign.toEnrolled) && missing.length > 0 && (
            <Notice tone="warn">{missingFieldsWarning(missing)}</Notice>
          )}
          {isReview && enrolled.length > 0 && (
            <LiveJourneyEmails
              workspace={campaign.workspace}
              journey={campaign.journey}
              entryData={campaign.data && new TextDecoder().decode(campaign.data)}
            />
          )}
          {error && <ErrorBox error={error} />}
          {phase === "stopped" && (
            <Notice tone="warn">
              {formatPeopleCount(waiting.length)} {words.remaining}
            </Notice>
          )}
          <div className={style.buttons}>
            <Button onClick={back}>Back</Button>
            {phase !== "finished" && waiting.length + optOuts > 0 ? (
              <Button look="primary" onClick={() => void enrol()}>
                {!isReview
                  ? "Continue"
                  : waiting.length > 0
                    ? `${words.confirm} ${formatPeopleCount(waiting.length)}`
                    : "Record opt-outs"}
              </Button>
            ) : (
              <Link to={{ page: "journey", name: campaign.journey }} className={buttonClass({ look: "primary" })}>
                Open {journey}
              </Link>
            )}
          </div>
        </div>
      </Panel>
      <RowProblems title="Rejected rows" file="rejected-rows" rows={rejected} />
    </>
  );
}
