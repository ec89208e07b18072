// Previews an import, runs it on confirmation, and shows the result.
import { useState } from "react";
import { Link } from "../../../routing";
import { Button, buttonClass, ErrorBox, Notice, Panel } from "../../../components";
import { RunningJobGuard } from "../../../components/running-job-guard";
import type { ApiError } from "../../../format/api-error";
import { pluralise, formatNumber } from "../../../format/numbers";
import { formatDateTime } from "../../../format/times";
import { ImportStatus, refreshAll, toApiError } from "../../../api";
import { ConsentState } from "../../../api/generated/sojourn/v1/types_pb";
import { useTitleLookup } from "../../../api/journeys/titles";
import { useTopics } from "../../../api/messaging/topics";
import style from "./lists.module.css";
import {
  splitIntoBatches,
  type ContactRow,
  type FileRequest,
  importBatch,
  isPending,
  optsOut,
  readAllRows,
  requireAllChecked,
  countOccurrences,
} from "./batches";
import { RowProblems } from "./columns";
import { MissingConsentNotice } from "./missing-consent";
import { useAbortableJob } from "./use-run";

type ImportFileRequest = FileRequest & { workspace: string };
type TopicChange =
  "subscribed" | "unsubscribed" | "withoutConsent" | "stayUnsubscribed" | "staySubscribed" | "overridden";

interface ImportState {
  phase: "checking" | "review" | "importing" | "stopped" | "finished";
  contacts: ContactRow[];
  /** The number of rows processed in this phase. */
  done: number;
  error?: ApiError;
}

const initialState: ImportState = { phase: "checking", contacts: [], done: 0 };
const headingsByPhase = {
  checking: "Checking the file",
  review: "Review",
  importing: "Importing",
  stopped: "Import stopped",
  finished: "Import finished",
};

const formatCustomerCount = (count: number) => pluralise(count, "customer");
function contactStatus({ row, result }: ContactRow) {
  if (row.combined) return undefined;
  return row.error === "" ? result?.status : ImportStatus.REJECTED;
}
const causesChange = (one: ContactRow) =>
  optsOut(one) || contactStatus(one) === ImportStatus.NEW || contactStatus(one) === ImportStatus.CHANGED;

function useImport(file: ImportFileRequest) {
  const [state, setState] = useState(initialState);

  /** Sends the pending rows, and puts their results into `contacts`. */
  const send = async (phase: "checking" | "importing", contacts: ContactRow[], signal: AbortSignal) => {
    let done = 0;
    for (const batch of splitIntoBatches(contacts)) {
      if (signal.aborted) return;
      setState({ phase, contacts, done });
      const results = await importBatch(file.workspace, batch, phase === "checking");
      contacts.splice(done, batch.length, ...results);
      done += batch.length;
      if (results.some(isPending)) return;
    }
  };

  const check = async (signal: AbortSignal) => {
    try {
      const contacts = (await readAllRows(file, signal)).map((row) => ({ row }));
      await send("checking", contacts, signal);
      if (!signal.aborted) setState({ phase: "review", contacts: requireAllChecked(contacts, isPending), done: 0 });
    } catch (thrown) {
      if (!signal.aborted) setState({ ...initialState, error: toApiError(thrown) });
    }
  };

  const { begin, stop } = useAbortableJob(check);

  const run = async () => {
    const contacts = state.contacts.map((one) => (state.phase === "review" ? { row: one.row } : one));
    let error: ApiError | undefined;
    try {
      await send("importing", contacts, begin());
    } catch (thrown) {
      error = toApiError(thrown, true);
    }
    setState({ phase: contacts.some(isPending) ? "stopped" : "finished", contacts, done: 0, error });
    void refreshAll();
  };

  const checkAgain = () => {
    setState(initialState);
    void check(begin());
  };
  return { ...state, checkAgain, run, stop };
}

/** The import's effect on consent and journeys. */
function ImportEffects({
  workspace,
  contacts,
  isReview,
}: {
  workspace: string;
  contacts: ContactRow[];
  isReview: boolean;
}) {
  const titles = useTitleLookup(workspace);
  const topics = new Map(useTopics(workspace));
  const results = contacts.flatMap(({ result }) => result ?? []);
  const people = contacts.flatMap(({ row, result }) => (row.combined ? [] : (result ?? [])));
  const countWith = (state: ConsentState) => people.filter(({ consent }) => consent === state).length;
  const subscribed = countWith(ConsentState.SUBSCRIBED);
  const blank = countWith(ConsentState.NO_CONSENT);
  const pending = countWith(ConsentState.PENDING);
  const unsubscribed = results.filter(
    (result) =>
      result.unsubscribed && result.consent !== ConsentState.NO_CONSENT && result.consent !== ConsentState.PENDING,
  ).length;
  const suppressed = results.flatMap((result) => result.suppressed).length;
  const staying = results.filter((result) => result.staysUnsubscribed).length;
  const overridden = results.filter((result) => result.overridesConsent).length;
  const keepingConsent = results.filter((result) => result.keepsConsent).length;
  const dates = results.flatMap((result) => result.dateEntries).toSorted((a, b) => Number(a.at - b.at));
  const willBe = isReview ? "will be " : "";
  const combined = contacts.filter(({ row }) => row.combined).length;
  const lostItems = results.flatMap((result) => result.lostItems);
  const topicChanges = (change: TopicChange, verb: string) =>
    countOccurrences(results.flatMap((result) => result.topics?.[change] ?? [])).map(([topic, count]) => (
      <li key={topic}>
        {formatCustomerCount(count)} {verb} the topic “{topics.get(topic) ?? topic}”.
      </li>
    ));
  return (
    <>
      <ul className={style.details}>
        {subscribed + blank + pending + unsubscribed > 0 && (
          <li>
            {formatCustomerCount(subscribed)} {willBe}subscribed.
          </li>
        )}
        {blank > 0 && (
          <li>
            {formatCustomerCount(blank)} {willBe}marked “No consent given”, and will get no marketing messages.
          </li>
        )}
        {pending > 0 && (
          <li>{formatCustomerCount(pending)} will get no marketing messages until they confirm their sign-up.</li>
        )}
        {unsubscribed > 0 && (
          <li>
            {formatCustomerCount(unsubscribed)} {willBe}unsubscribed.
            {overridden > 0 &&
              ` ${formatNumber(overridden)} of them had confirmed or subscribed before the file said no.`}
          </li>
        )}
        {keepingConsent > 0 && (
          <li>
            {formatCustomerCount(keepingConsent)} will stay subscribed, because the file’s “no” is unclear or older than
            their consent.
          </li>
        )}
        {suppressed > 0 && (
          <li>
            {pluralise(suppressed, "address", "addresses")} {willBe}added to the suppression list.
          </li>
        )}
        {staying > 0 && (
          <li>{formatCustomerCount(staying)} will stay unsubscribed, although the file lists them as subscribed.</li>
        )}
        {topicChanges("subscribed", `${willBe}subscribed to`)}
        {topicChanges("unsubscribed", `${willBe}unsubscribed from`)}
        {topicChanges("overridden", "among them had confirmed or subscribed to")}
        {topicChanges("staySubscribed", "whose consent outweighs the file’s “no” will stay subscribed to")}
        {topicChanges("withoutConsent", "without a yes will not get")}
        {topicChanges("stayUnsubscribed", "listed as subscribed will stay unsubscribed from")}
        {combined > 0 && (
          <li>
            {pluralise(combined, "row")} {willBe}combined with the same person’s first row.
          </li>
        )}
        {isReview && <li>Audiences will be updated without starting their journeys.</li>}
      </ul>
      {countOccurrences(lostItems.map(({ attribute }) => attribute)).map(([attribute, count]) => (
        <Notice key={attribute} tone="warn">
          The file replaces “{attribute}”, so {formatCustomerCount(count)} {isReview ? "will lose" : "lost"} items such
          as “{lostItems.find((list) => list.attribute === attribute)?.items[0]}”.
        </Notice>
      ))}
      {countOccurrences(dates.map(({ journey }) => journey)).map(([journey, count]) => (
        <Notice key={journey} tone="warn">
          {pluralise(count, "date entry", "date entries")} {willBe}scheduled for {titles.journey(journey)}. The first is
          on {formatDateTime(dates.find((date) => date.journey === journey)?.at ?? 0n)}.
        </Notice>
      ))}
      {countOccurrences(results.flatMap((result) => result.runningJourneys)).map(([journey, count]) => (
        <Notice key={journey} tone="warn">
          {titles.journey(journey)} is already running for {formatCustomerCount(count)}, and may react to their new
          values.
        </Notice>
      ))}
    </>
  );
}

/** Where to go after an import, in which everyone may have been given a `tag`. */
const NextSteps = ({ tag }: { tag?: string }) => (
  <>
    <Link to={{ page: "customers" }} className={buttonClass({ look: tag === undefined ? "primary" : "plain" })}>
      View customers
    </Link>
    {tag !== undefined && (
      <Link to={{ page: "new-broadcast", tag, step: "message" }} className={buttonClass({ look: "primary" })}>
        Email everyone tagged “{tag}”
      </Link>
    )}
  </>
);

interface ImportRunProps {
  file: ImportFileRequest;
  lacksConsentColumn: boolean;
  back: () => void;
}

export function ImportRun({ file, lacksConsentColumn, back }: ImportRunProps) {
  const { phase, contacts, done, error, checkAgain, run, stop } = useImport(file);

  if (phase === "checking" || phase === "importing") {
    const total = contacts.length;
    return (
      <Panel title={headingsByPhase[phase]}>
        {phase === "importing" && <RunningJobGuard />}
        <div className={style.stack}>
          {error ? (
            <ErrorBox error={error} again={checkAgain} />
          ) : (
            <>
              <progress aria-label={headingsByPhase[phase]} max={total || 1} value={total === 0 ? undefined : done} />
              <p>
                {total > 0 && `${formatNumber(done)} of ${pluralise(total, "row")}. `}
                {phase === "checking" ? "Nothing has changed yet." : "Keep this page open until it finishes."}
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
  const contactsWithStatus = (status: ImportStatus) => contacts.filter((one) => contactStatus(one) === status);
  const count = (status: ImportStatus) => formatNumber(contactsWithStatus(status).length);
  const accepted = [ImportStatus.NEW, ImportStatus.CHANGED, ImportStatus.UNCHANGED]
    .flatMap(contactsWithStatus)
    .flatMap(({ result }) => result ?? []);
  const warnings = contacts.filter((one) => contactStatus(one) !== ImportStatus.REJECTED && one.result?.reason);
  return (
    <>
      <Panel title={headingsByPhase[phase]}>
        <div className={style.stack}>
          <p className={style.headline} role="status">
            {count(ImportStatus.NEW)} new, {count(ImportStatus.CHANGED)} changed, {count(ImportStatus.UNCHANGED)}{" "}
            unchanged, {count(ImportStatus.REJECTED)} rejected
          </p>
          {lacksConsentColumn && accepted.length > 0 && (
            <MissingConsentNotice columns={file.columns ?? []} results={accepted} back={back} />
          )}
          <ImportEffects workspace={file.workspace} contacts={contacts} isReview={isReview} />
          {error && <ErrorBox error={error} />}
          {phase === "stopped" && (
            <Notice tone="warn">
              {pluralise(contacts.filter(isPending).length, "row")} still to import. Continue now, or upload the file
              again later.
            </Notice>
          )}
          <div className={style.buttons}>
            <Button onClick={back}>Back</Button>
            {phase === "stopped" || (isReview && contacts.some(causesChange)) ? (
              <Button look="primary" onClick={() => void run()}>
                {isReview ? "Import" : "Continue"}
              </Button>
            ) : (
              <NextSteps tag={file.tags?.[0]} />
            )}
          </div>
        </div>
      </Panel>
      <RowProblems title="Rejected rows" file="rejected-rows" rows={contactsWithStatus(ImportStatus.REJECTED)} />
      <RowProblems title="Warnings" file="warnings" rows={warnings} />
    </>
  );
}
