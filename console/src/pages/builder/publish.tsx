// The publish dialog: shows what changes and who is affected, then publishes exactly that or nothing.
import { Fragment, useMemo, useState } from "react";
import { navigate, useCan } from "../../routing";
import { type Journey, diffLines, parsePlainValue, valueAt } from "../../document";
import { canConvert } from "../../document/success";
import {
  Checkbox,
  ConfirmDialog,
  DeveloperOnly,
  Icon,
  Notice,
  MutedText,
  ScreenReaderText,
  Tag,
  ErrorBox,
  LoadingSkeleton,
  useActorFields,
  useDeveloperMode,
} from "../../components";
import { MigrationOffer } from "../../components/migration";
import { ShareField, parseShare } from "../../components/share-field";
import { pluralise, formatNumber } from "../../format/numbers";
import { OperationError } from "../../format/api-error";
import {
  ChangeKind,
  type JourneyChange,
  Journeys,
  JourneyState,
  type PlanPublishResponse,
  type PublishResponse,
  callWrite,
  refreshAll,
  useApiQuery,
  useRead,
} from "../../api";
import { loadDraft } from "../../email/draft";
import { EmailChanges } from "../../email/email-changes";
import { JourneyEmails } from "../../email/journey-emails";
import { listJoinedAudiences, useJoinedAudiences } from "../../enrolment/joined-audiences";
import { audienceTitle } from "../../api/audiences/audience-list";
import { useStageTitles } from "../../api/journeys/journey";
import { useWording } from "../../api/signals/wording";
import { type Wording, exitSentence, goalSentence, triggerSentence } from "../../document/wording/sentences";
import { useMigration } from "../../api/journeys/migrations";
import { type ChangeWording, changeWording } from "./change-words";
import style from "./dialogs.module.css";
import type { DraftContent } from "./drafts";
import { editedText, editedTexts, editsToRequest } from "./email-edits";
import { InlineCode } from "../../components/inline-code";
import { describeProblemLocation } from "./notices";
import { Replay } from "./replay";
import { listSentTemplates } from "./signal-data/use-signal-data";
import { loadUnsavedEmails, saveEmails } from "./starters/unsaved-emails";
import { type TestRun, TestRunTag } from "./tried";
import type { Publication } from "./use-publication";
import type { LocatedProblem } from "./use-problems";

interface PublishDialogProps {
  workspace: string;
  journey: Journey;
  work: DraftContent;
  /** The version the draft is based on; 0 for a new journey. */
  base: number;
  /** The ID of the published journey that is being edited. */
  editing: string | undefined;
  warnings: readonly LocatedProblem[];
  tried: TestRun | undefined;
  close: () => void;
  published: (publication: Publication) => Promise<void>;
}

const signsByChangeKind: Record<ChangeKind, readonly [sign: string, words: string]> = {
  [ChangeKind.UNSPECIFIED]: [" ", ""],
  [ChangeKind.ADDED]: ["+", "new"],
  [ChangeKind.REMOVED]: ["-", "removed"],
  [ChangeKind.CHANGED]: ["~", "changed"],
};

function ChangeSign({ kind }: { kind: ChangeKind }) {
  const [sign, words] = signsByChangeKind[kind];
  return (
    <>
      <b aria-hidden="true">{sign}</b>
      <ScreenReaderText>{words}:</ScreenReaderText>
    </>
  );
}

type TitleFormatter = ChangeWording["title"];

/** What differs from the live version, in sentences, and line by line. */
function VersionDifferences({
  plan,
  words,
  before,
  after,
}: {
  plan: PlanPublishResponse;
  words: ChangeWording;
  before: string;
  after: string;
}) {
  const text = useMemo(() => diffLines(before, after), [before, after]);
  const changed = plan.stages.filter(({ change: kind }) => kind !== ChangeKind.UNSPECIFIED);
  const line = (one: JourneyChange) => (
    <li key={`${one.kind} ${one.place} ${one.text}`} data-sign={signsByChangeKind[one.kind][0]}>
      <ChangeSign kind={one.kind} /> <span>{words.change(one)}</span>
    </li>
  );
  if (text.length === 0) return plan.emailChanges.length === 0 && <p>Nothing has changed.</p>;
  return (
    <>
      {plan.changes.length + changed.length === 0 ? (
        <p>{plan.emailChanges.length > 0 ? "Otherwise, only" : "Only"} names, comments or formatting changed.</p>
      ) : (
        <ul className={style.differences}>
          {plan.changes.map(line)}
          {changed.map(({ stage, change: kind, changes }) => (
            <Fragment key={stage}>
              <li data-sign={signsByChangeKind[kind][0]}>
                <ChangeSign kind={kind} /> <span>{words.title(stage)}</span>
                {kind !== ChangeKind.CHANGED && <MutedText>{signsByChangeKind[kind][1]}</MutedText>}
              </li>
              {changes.length > 0 && (
                <li>
                  <ul>{changes.map(line)}</ul>
                </li>
              )}
            </Fragment>
          ))}
        </ul>
      )}
      <DeveloperOnly>
        <details>
          <summary>Changes in the code</summary>
          <pre className={style.lines}>
            {text.map((one, index) =>
              one ? (
                <span key={`${one.sign}${one.number}`} data-sign={one.sign}>
                  {`${String(one.number).padStart(4)} ${one.sign} ${one.text}\n`}
                </span>
              ) : (
                <span key={`gap ${text[index + 1]?.number ?? "end"}`}>{"     ⋯\n"}</span>
              ),
            )}
          </pre>
        </details>
      </DeveloperOnly>
    </>
  );
}

function CustomersInProgress({
  plan,
  title,
  migrates,
}: {
  plan: PlanPublishResponse;
  title: TitleFormatter;
  migrates: boolean;
}) {
  const stages = plan.stages.filter(({ inside }) => inside > 0n);
  const missing = plan.missingShards.length;
  return (
    <>
      {missing > 0 && (
        <Tag tone="warn" icon="warning">
          Excludes {pluralise(missing, "unavailable shard")}
        </Tag>
      )}
      {plan.inside === 0n ? (
        <p>No customers are in progress.</p>
      ) : migrates ? (
        <p>New entries use this version, and the migration starts as soon as it is published.</p>
      ) : (
        <p>
          {plan.inside === 1n
            ? "The customer in progress stays"
            : `The ${pluralise(plan.inside, "customer")} in progress stay`}{" "}
          on their current version{plan.emailChanges.length > 0 && ", with its emails"}.
        </p>
      )}
      {stages.length > 0 && (
        <dl className={style.inside}>
          {stages.map(({ stage, inside, versions, change: kind }) => (
            <div key={stage}>
              <dt>
                {title(stage)}
                {kind === ChangeKind.REMOVED && <MutedText> · not in the new version</MutedText>}
                {versions.length > 1 && (
                  <MutedText>
                    {" "}
                    · {versions.map((one) => `${formatNumber(one.inside)} on version ${one.version}`).join(", ")}
                  </MutedText>
                )}
              </dt>
              <dd>{formatNumber(inside)}</dd>
            </div>
          ))}
        </dl>
      )}
    </>
  );
}

/** Names the emails whose editor was left with changes that were never saved to the draft. */
function UnsavedEmailNotices({ workspace, journey }: { workspace: string; journey: Journey }) {
  return listSentTemplates(journey.definition).map((template) => {
    const unsaved = loadDraft(workspace, template);
    return (
      unsaved && (
        <Notice key={template} tone="warn">
          The email “{unsaved.subject}” has unsaved changes, which will not be published. To keep them, choose Edit
          email in its step, and save it.
        </Notice>
      )
    );
  });
}

/** Who enters a new journey, who leaves it early, and what it aims for. */
function JourneyOutline({
  journey: { entry, exit, stages, definition },
  wording,
}: {
  journey: Journey;
  wording: Wording;
}) {
  // A rule that starts in an empty end stage only uses up a run, so nobody enters by it.
  const isEmptyEnd = (name?: string) => stages.some((one) => one.name === name && one.end && one.actions.length === 0);
  const triggers = entry
    .filter(({ stage }) => !isEmptyEnd(stage))
    .map(({ path }) => triggerSentence(valueAt(definition, path), wording));
  const goal = valueAt(definition, ["goal"]);
  return (
    <dl className={style.outline}>
      <dt>Entry</dt>
      {triggers.length === 0 && <dd>It has no entry trigger yet.</dd>}
      {[...new Set(triggers)].map((sentence) => (
        <dd key={sentence}>{sentence}</dd>
      ))}
      {exit.length > 0 && <dt>Exit</dt>}
      {exit.map(({ path }) => (
        <dd key={path.join()}>{exitSentence(valueAt(definition, path), wording)}</dd>
      ))}
      {goal !== undefined && (
        <>
          <dt>Goal</dt>
          <dd>{goalSentence(goal, wording)}</dd>
        </>
      )}
    </dl>
  );
}

export default function PublishDialog({
  workspace,
  journey,
  work,
  base,
  editing,
  warnings,
  tried,
  close,
  published,
}: PublishDialogProps) {
  const who = useActorFields({ why: "Version note", optional: true });
  const { text, tests, emails } = work;
  const edited = editsToRequest(emails);
  // Set once the version is published, so that only the migration is repeated if starting it fails.
  const [response, setResponse] = useState<PublishResponse>();
  const planned = useRead(Journeys.method.planPublish, { workspace, text, edited }, { every: false, when: !response });
  const plan = planned.data;
  const first = plan?.liveVersion === 0;
  // Publishing would replace a journey other than the one that was opened.
  const taken = plan !== undefined && !first && (base === 0 || journey.name !== editing);
  const update = plan !== undefined && !first && !taken;
  const live = useRead(
    Journeys.method.get,
    { workspace, journey: journey.name, version: plan?.liveVersion },
    { when: update, every: false },
  ).data;
  const wording = useWording(workspace, journey.definition);
  const words = useMemo(() => changeWording(live?.text ?? "", text, wording.vocabulary), [live, text, wording]);
  const { title } = words;
  const last = live?.journey?.versions.find(({ version }) => version === plan?.liveVersion);
  // A fix to a version that is being rolled out must not reach everyone by default.
  const rollout = live?.journey?.rollout;
  const [typedShare, setTypedShare] = useState<string>();
  const shareText = typedShare ?? String(rollout?.share ?? 100);
  const share = parseShare(shareText);
  const to = plan?.version ?? 0;
  // A version that is rolled out to nobody takes no migrated customers either.
  const sources =
    update && share ? plan.versions.map(({ version }) => version).filter((version) => version !== to) : [];
  const migration = useMigration({ workspace, journey: journey.name, sources, to, text, share });
  const oldTitle = useStageTitles(workspace, journey.name, [migration.form.from]);
  const unsavedEmails = useApiQuery(
    ["unedited starter emails", workspace, text, ...Object.keys(emails)],
    async (signal) => {
      const starters = Object.entries(await loadUnsavedEmails(workspace, text, signal));
      return Object.fromEntries(starters.filter(([template]) => editedText(emails, template) === undefined));
    },
    { every: false },
  );
  const isDeveloper = useDeveloperMode();
  const joinedBefore = listJoinedAudiences(parsePlainValue(live?.text ?? ""));
  const joined = useJoinedAudiences(journey.definition).find(
    ({ name }) => first || (live && !joinedBefore.includes(name)),
  );
  const mayEnrol = useCan("executions.act");
  const [enrols, setEnrols] = useState(false);
  const publish = async () => {
    await saveEmails(workspace, unsavedEmails.data ?? {});
    const request = {
      workspace,
      text,
      tests,
      edited,
      actor: who.actor(),
      note: who.reason,
      share,
      expectedLive: plan?.liveVersion,
    };
    try {
      return await callWrite(Journeys.method.publish, request);
    } catch (error) {
      if (!(error instanceof OperationError) || error.apiError.cause !== "other_live") throw error;
      planned.again();
      throw new OperationError({
        ...error.apiError,
        title: "Another version went live in the meantime",
        advice: "Nothing was published. Review the dialog again before you publish.",
        detail: undefined,
      });
    }
  };
  const submit = async () => {
    const result = response ?? (await publish());
    setResponse(result);
    const done = `Version ${result.version} is published, but its migration may not have started.`;
    const reason = who.reason || `Version ${result.version} was published`;
    const batch = migration.isOn ? await migration.start(who.actor(), reason, done) : undefined;
    await published({ response: result, audienceToEnrol: enrols ? joined?.name : undefined });
    void refreshAll();
    if (batch !== undefined) navigate({ page: "batches", workspace, number: batch });
  };
  return (
    <ConfirmDialog
      wide
      title={`Publish ${journey.title}`}
      verb={update ? `Publish version ${plan.version}${migration.isOn ? " and migrate" : ""}` : "Publish"}
      ready={
        plan?.valid === true &&
        !plan.unchanged &&
        unsavedEmails.data !== undefined &&
        !taken &&
        share !== undefined &&
        (first || live !== undefined) &&
        migration.isReady
      }
      needs={[...migration.needs, ...who.needs]}
      close={close}
      act={submit}
      done={`${journey.title} is published`}
    >
      {!plan && (planned.error ? <ErrorBox error={planned.error} again={planned.again} /> : <LoadingSkeleton />)}
      <UnsavedEmailNotices workspace={workspace} journey={journey} />
      {plan?.valid && first && <JourneyOutline journey={journey} wording={wording} />}
      {plan?.valid && joined && (
        <Notice tone="warn">
          <p>
            {pluralise(joined.members, "customer is", "customers are")} already in {audienceTitle(joined)}. Only those
            who join after you publish enter the journey.
          </p>
          {mayEnrol && (
            <Checkbox
              label="Include the current members"
              hint="After publishing, you see who would get which message, and confirm."
              checked={enrols}
              onChange={({ target }) => setEnrols(target.checked)}
            />
          )}
        </Notice>
      )}
      {plan?.valid && first && (valueAt(journey.definition, ["reentry", "mode"]) ?? "after_exit") === "after_exit" && (
        <p>Customers who have finished can enter again. To allow it only once, change How often in Journey settings.</p>
      )}
      {plan?.valid && first && !journey.goal && !journey.goalSignals && !canConvert(journey) && (
        <p>It will show no conversion rate until you say what counts as success, in Journey settings.</p>
      )}
      {first && <TestRunTag tried={tried} />}
      {first && (
        <EmailChanges
          workspace={workspace}
          journey={journey.name}
          changes={plan.emailChanges.filter(({ before }) => before !== "")}
        />
      )}
      {plan && !plan.valid && (
        <ul className={style.warnings} role="alert">
          {plan.problems
            .filter(({ warning }) => !warning)
            .map(({ path, message }) => (
              <li key={`${path} ${message}`}>
                <Icon name="warning" size={14} /> <InlineCode>{message}</InlineCode>
              </li>
            ))}
        </ul>
      )}
      {taken && (
        <p role="alert">
          Another journey, possibly a deleted one, already uses the ID <code>{journey.name}</code>. Change the ID to
          publish this one.
        </p>
      )}
      {update && (
        <>
          {base !== plan.liveVersion && (
            <Tag tone="warn" icon="warning">
              Your draft is based on version {base}. Version {plan.liveVersion}
              {last?.actor ? ` by ${last.actor}` : ""} is live now and would be replaced.
            </Tag>
          )}
          {live?.journey && live.journey.state !== JourneyState.ACTIVE && (
            <p>The journey is not active, and publishing does not activate it.</p>
          )}
          <section>
            <h3>Changes to version {plan.liveVersion}</h3>
            {plan.publishedBefore && (
              <p>This draft is identical to version {plan.version}, which becomes live again.</p>
            )}
            <EmailChanges workspace={workspace} journey={journey.name} changes={plan.emailChanges} />
            {live && <VersionDifferences plan={plan} words={words} before={live.text} after={text} />}
          </section>
          <section>
            <h3>Rollout</h3>
            <ShareField
              value={shareText}
              set={setTypedShare}
              otherwise={
                rollout && rollout.previousVersion !== plan.version ? rollout.previousVersion : plan.liveVersion
              }
            />
          </section>
          <section>
            <h3>In progress</h3>
            <CustomersInProgress plan={plan} title={title} migrates={migration.isOn} />
            {migration.isOffered && (
              <MigrationOffer
                {...migration.form}
                title={(stage, version) => (version === to ? title(stage) : oldTitle(stage, version))}
                label={`Migrate ${share === 100 ? "" : "the same share of "}customers in progress to this version`}
              />
            )}
          </section>
          <section>
            <h3>Checks</h3>
            <TestRunTag tried={tried} />
            <Replay workspace={workspace} journey={journey} text={text} />
          </section>
        </>
      )}
      {plan?.stopWarnings.map((warning) => (
        <Notice key={warning} tone="warn">
          {warning}
        </Notice>
      ))}
      {warnings.length > 0 && (
        <section>
          <h3>{pluralise(warnings.length, "warning")}</h3>
          <ul className={style.warnings}>
            {warnings.map((w) => (
              <li key={w.key}>
                <Icon name="warning" size={14} /> {describeProblemLocation(w, journey, isDeveloper)}:{" "}
                <InlineCode>{words.warning(w.help ? `${w.message}; ${w.help}` : w.message)}</InlineCode>
              </li>
            ))}
          </ul>
        </section>
      )}
      {unsavedEmails.error && <ErrorBox error={unsavedEmails.error} again={unsavedEmails.again} />}
      {unsavedEmails.data && (
        <JourneyEmails workspace={workspace} text={text} unsaved={unsavedEmails.data} edited={editedTexts(emails)} />
      )}
      {who.fields}
    </ConfirmDialog>
  );
}
