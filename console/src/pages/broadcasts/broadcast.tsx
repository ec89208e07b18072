// One broadcast: its progress and results, and the controls that reschedule, pause, resume, cancel or resend it.
import { useId, useState } from "react";
import { Link, navigate, useCan } from "../../routing";
import { call, callWrite, refreshAll, useApiQuery, useRead } from "../../api";
import { hasEmailFollowUps } from "../../api/access/session";
import { useResults } from "../../api/analytics/results";
import { Audiences, type Broadcast, BroadcastState, COUNT_TIMEOUT_MS } from "../../api/audiences/audiences";
import {
  CliEquivalent,
  Button,
  ConfirmDialog,
  Notice,
  Page,
  Panel,
  MutedText,
  ReadResult,
  Time,
  useActorFields,
} from "../../components";
import { useRecipientLimit } from "../../components/reach";
import { pluralise, formatNumber, formatPercent } from "../../format/numbers";
import { broadcastTitleOf } from "../../api/audiences/broadcast-titles";
import { toSentence } from "../../format/states";
import { formatTimePhrase, zoneName } from "../../format/times";
import { hasVersionedEdits } from "../../api/access/session";
import { trackedCount } from "../../api/messaging/tracking";
import style from "./broadcasts.module.css";
import { type BroadcastChoices, completeChoices, withSubject } from "./choices";
import { DuplicateButton } from "./drafts";
import { EditEmailPage } from "./edit-email";
import { EditSubjectsDialog } from "./edit-subjects";
import { LinksPanel } from "./links";
import { RecipientsPanel } from "./recipients";
import { RenameButton } from "./rename";
import { RevenuePanel } from "./revenue";
import { EmailPanel } from "./sent-email";
import { ContentRows, BroadcastProgress, StateTag } from "./status";
import { hasCompleteTimes, isDateTime, TimeFields } from "./steps";
import { SubjectTestResults } from "./subject-test-results";
import { subjectsOf } from "./subjects";
import { loadEdits, storeEdits } from "./use-composition";
import { WebVersionPanel } from "./web-version";

const controlTexts = {
  pause: {
    verb: "Pause",
    done: "paused",
    text: "No more emails are sent until you resume.",
  },
  resume: {
    verb: "Resume",
    done: "resumed",
    text: "The broadcast continues where it stopped. Emails that are due are sent immediately.",
  },
  cancel: {
    verb: "Cancel",
    done: "cancelled",
    text: "Emails that have not been sent yet are withdrawn. This cannot be undone.",
  },
} as const;
type ControlAction = keyof typeof controlTexts;

const controlsByState: Partial<Record<BroadcastState, readonly ControlAction[]>> = {
  [BroadcastState.SCHEDULED]: ["pause", "cancel"],
  [BroadcastState.SENDING]: ["pause", "cancel"],
  [BroadcastState.PAUSED]: ["resume", "cancel"],
};

interface Props {
  workspace: string;
  broadcast: Broadcast;
}

function ControlDialog({
  workspace,
  broadcast,
  control,
  close,
}: Props & { control: ControlAction; close: () => void }) {
  const { name, content, listed, atMost } = broadcast;
  const { verb, done, text } = controlTexts[control];
  const who = useActorFields({ why: false });
  const mustCount = control === "resume" && listed === undefined;
  const review = useApiQuery(
    ["broadcast size", useId()],
    (signal) =>
      call(
        Audiences.method.previewBroadcast,
        // The broadcast may be older than the workspace's topics.
        { workspace, content: content && { ...content, noTopic: !content.topic, at: "", local: false, sendUntil: "" } },
        signal,
        COUNT_TIMEOUT_MS,
      ),
    { every: false, when: mustCount },
  );
  const members = review.data?.reach?.members;
  const isCounting = mustCount && !review.data && !review.error;
  const hasOutgrown = members !== undefined && members > atMost;
  const ceiling = useRecipientLimit(
    members,
    `The audience now has ${pluralise(members ?? 0, "member")}. The limit was ${formatNumber(atMost)}.`,
  );
  const submit = async () => {
    const request = { workspace, name, actor: who.actor() };
    await (control === "resume"
      ? callWrite(Audiences.method.resumeBroadcast, { ...request, atMost: hasOutgrown ? ceiling.value : undefined })
      : callWrite(Audiences.method[`${control}Broadcast`], request));
    await refreshAll();
  };
  return (
    <ConfirmDialog
      title={`${verb} “${broadcastTitleOf(broadcast)}”`}
      verb={`${verb} broadcast`}
      danger={control === "cancel"}
      ready={!isCounting && (!hasOutgrown || ceiling.value !== undefined)}
      needs={who.needs}
      close={close}
      act={submit}
      done={`Broadcast ${done}`}
    >
      <p>{text}</p>
      {isCounting && <MutedText>Counting the recipients…</MutedText>}
      {hasOutgrown && ceiling.field}
      {who.fields}
    </ConfirmDialog>
  );
}

function RescheduleDialog({ workspace, broadcast, old, close }: Props & { old: BroadcastChoices; close: () => void }) {
  const { name, state } = broadcast;
  // A time with an offset, from the command line, has to be entered again.
  const [content, setContent] = useState(old.at === "" || isDateTime(old.at) ? old : { ...old, at: "T" });
  const who = useActorFields({ why: false });
  const [now, isPaused] = [content.at === "", state === BroadcastState.PAUSED];
  const submit = async () => {
    await callWrite(Audiences.method.rescheduleBroadcast, {
      workspace,
      name,
      at: content.at,
      local: content.local,
      sendUntil: content.sendUntil,
      now,
      actor: who.actor(),
    });
    await refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Reschedule “${broadcastTitleOf(broadcast)}”`}
      verb={now && !isPaused ? "Send now" : "Reschedule broadcast"}
      ready={hasCompleteTimes(content)}
      needs={who.needs}
      close={close}
      act={submit}
      done="Broadcast rescheduled"
    >
      <TimeFields
        workspace={workspace}
        content={content}
        choose={(next) => setContent(completeChoices({ ...content, ...next }))}
      />
      {isPaused && <p>The broadcast stays paused until you resume it.</p>}
      {who.fields}
    </ConfirmDialog>
  );
}

function resend(
  workspace: string,
  { name: resendOf, subjectTest }: Broadcast,
  original: BroadcastChoices,
  resendToNonClickers: boolean,
) {
  const { audience, everyone, tag, exclude, template, utmTags, topic, noTopic } = original;
  const subject = original.subjectTest?.subjects[subjectTest?.winner ?? 0] ?? original.subject;
  const email = loadEdits({ workspace, resendOf })?.choices.email || withSubject(original.email, subject);
  storeEdits(
    { workspace, resendOf },
    { choices: { email, perCustomer: !original.oncePerAddress, resendToNonClickers } },
  );
  navigate({
    page: "new-broadcast",
    // Some of those who only opened it will have ordered, and the first step can leave them out.
    step: resendToNonClickers ? "audience" : "message",
    resendOf,
    audience: audience || undefined,
    everyone,
    tag: tag || undefined,
    exclude,
    template: template || undefined,
    subject: (template && subject) || undefined,
    utmTags,
    webVersion: original.webVersion,
    topic: topic || undefined,
    noTopic,
  });
}

const UntrackedMetric = ({ title }: { title: string }) => (
  <div>
    <dt>{title}</dt>
    <dd className={style.untracked}>Not tracked</dd>
  </div>
);

function BroadcastResults({ broadcast }: { broadcast: Broadcast }) {
  const { counts, listed, startsAt, endedAt, state, untracked } = broadcast;
  if (!counts || listed === undefined) {
    const when =
      state === BroadcastState.SCHEDULED ? `${formatTimePhrase(startsAt)} (${zoneName()})` : "when sending starts";
    return (
      <Panel title="Results">
        <MutedText>{endedAt === undefined ? `Recipients are selected ${when}.` : "Nothing was sent."}</MutedText>
      </Panel>
    );
  }
  const tracked = trackedCount(counts);
  const figure = (title: string, count: bigint, base = 0n) => (
    <div>
      <dt>{title}</dt>
      <dd>
        <b>{formatNumber(count)}</b> {base > 0n && <MutedText>({formatPercent(count, base)})</MutedText>}
      </dd>
    </div>
  );
  return (
    <Panel title="Results" beside={<BroadcastProgress broadcast={broadcast} />}>
      <div className={style.stack}>
        <dl className={style.numbers}>
          {figure("Sent", counts.sent)}
          {untracked ? <UntrackedMetric title="Opened" /> : figure("Opened", counts.opened, tracked)}
          {untracked ? <UntrackedMetric title="Clicked" /> : figure("Clicked", counts.clicked, tracked)}
          {figure("Unsubscribed", counts.unsubscribed, counts.sent)}
          {counts.bouncedLater > 0n && figure("Bounced later", counts.bouncedLater, counts.sent)}
          {counts.complained > 0n && figure("Complained", counts.complained, counts.sent)}
          {figure("Waiting", counts.waiting)}
          {figure("Skipped", counts.skipped)}
          {figure("Failed", counts.failed)}
        </dl>
        {untracked && (
          <p>
            <MutedText>
              No recipient was tracked, so this broadcast can’t be resent to non-openers. The setting for later emails
              is under <Link to={{ page: "settings", part: "messaging" }}>Messaging</Link>.
            </MutedText>
          </p>
        )}
        {!untracked && counts.sentUntracked > 0n && (
          <MutedText>
            Open and click rates leave out {formatNumber(counts.sentUntracked)} sent without tracking.
          </MutedText>
        )}
        {counts.skipped > 0n && (
          <MutedText>
            Members are skipped if they can’t be contacted, are excluded, have left the audience, or the broadcast ends
            first.
            {counts.timePassed > 0n &&
              ` The local time had already passed for ${formatNumber(counts.timePassed)} of them.`}
          </MutedText>
        )}
      </div>
    </Panel>
  );
}

function BroadcastDetails({ workspace, broadcast }: Props) {
  const { name, note, missingShards, content, timeZone, atMost, createdAt, actor, endedAt } = broadcast;
  const mayList = useCan("executions.read");
  const hasSent = !!broadcast.counts?.sent;
  const showsRevenue = useCan("reports.read") && hasSent;
  const results = useResults({ workspace, broadcast: name }, hasSent);
  return (
    <>
      {note !== "" && <Notice tone="warn">{toSentence(note)}</Notice>}
      {missingShards.length > 0 && (
        <Notice tone="warn">The counts are incomplete: {pluralise(missingShards.length, "shard")} unavailable.</Notice>
      )}
      {broadcast.continuesAt !== undefined && (
        <Notice tone="warn">
          The daily limit for broadcasts has been reached. Sending continues {formatTimePhrase(broadcast.continuesAt)}.
        </Notice>
      )}
      <BroadcastResults broadcast={broadcast} />
      <SubjectTestResults workspace={workspace} broadcast={broadcast} />
      <WebVersionPanel workspace={workspace} broadcast={broadcast} />
      {showsRevenue && <RevenuePanel workspace={workspace} broadcast={broadcast} read={results} />}
      {!!broadcast.counts?.clicked && <LinksPanel workspace={workspace} broadcast={broadcast} read={results} />}
      {mayList && !!broadcast.listed && <RecipientsPanel workspace={workspace} name={name} />}
      <div className={style.columns}>
        <EmailPanel workspace={workspace} broadcast={broadcast} />
        <Panel title="Details">
          <dl className={style.details}>
            {content && <ContentRows workspace={workspace} content={content} zone={timeZone} />}
            <dt>Limit</dt>
            <dd>{pluralise(atMost, "member")}</dd>
            <dt>Created</dt>
            <dd>
              <Time at={createdAt} /> by {actor}
            </dd>
            {endedAt !== undefined && (
              <>
                <dt>Ended</dt>
                <dd>
                  <Time at={endedAt} />
                </dd>
              </>
            )}
          </dl>
        </Panel>
      </div>
      <CliEquivalent>{`sojourn broadcast show ${name}`}</CliEquivalent>
    </>
  );
}

export function BroadcastPage({ workspace, name }: { workspace: string; name: string }) {
  const [isSending, setSending] = useState(false);
  const read = useRead(Audiences.method.getBroadcast, { workspace, name }, { every: isSending ? 1_000 : 5_000 });
  const broadcast = read.data;
  if (isSending !== (broadcast?.state === BroadcastState.SENDING)) setSending(!isSending);
  const [open, setOpen] = useState<ControlAction | "reschedule">();
  const close = () => setOpen(undefined);
  const { content, counts, listed, endedAt } = broadcast ?? {};
  const mayPublish = useCan("journeys.publish");
  const mayCompose = useCan("executions.act");
  const hasNonOpeners = !broadcast?.untracked && counts && trackedCount(counts) > counts.opened;
  const hasNonClickers =
    hasEmailFollowUps() && !broadcast?.untracked && counts && trackedCount(counts) > counts.clicked;

  const title = broadcastTitleOf({ name, content });

  const [isEditing, setEditing] = useState(false);
  const isWaitingToStart = listed === undefined && endedAt === undefined && !isSending;
  const canEditSubjects = isWaitingToStart && hasVersionedEdits();
  if (isEditing && content?.email) {
    return (
      <EditEmailPage
        workspace={workspace}
        name={name}
        content={content}
        canEditSubjects={canEditSubjects}
        close={() => setEditing(false)}
      />
    );
  }
  return (
    <Page
      title={title}
      named={title}
      beside={broadcast && <StateTag broadcast={broadcast} />}
      actions={
        broadcast && (
          <>
            {mayPublish && isWaitingToStart && (
              <Button needs="executions.act" onClick={() => setOpen("reschedule")}>
                Reschedule…
              </Button>
            )}
            {mayPublish && content?.email && endedAt === undefined && (
              <Button needs="executions.act" onClick={() => setEditing(true)}>
                Edit email
              </Button>
            )}
            {mayPublish && content?.template && canEditSubjects && subjectsOf(content).length > 0 && (
              <Button needs="executions.act" onClick={() => setEditing(true)}>
                {content.subjectTest ? "Edit subjects…" : "Edit subject…"}
              </Button>
            )}
            <RenameButton workspace={workspace} name={name} title={title} />
            {mayCompose && content && <DuplicateButton workspace={workspace} name={name} content={content} />}
            {mayPublish && content && endedAt !== undefined && hasNonOpeners && (
              <Button needs="executions.act" onClick={() => resend(workspace, broadcast, content, false)}>
                Resend to non-openers…
              </Button>
            )}
            {mayPublish && content && endedAt !== undefined && hasNonClickers && (
              <Button needs="executions.act" onClick={() => resend(workspace, broadcast, content, true)}>
                Resend to non-clickers…
              </Button>
            )}
            {controlsByState[broadcast.state]
              ?.filter((control) => control !== "resume" || mayPublish)
              .map((control) => (
                <Button key={control} needs="executions.act" onClick={() => setOpen(control)}>
                  {controlTexts[control].verb}…
                </Button>
              ))}
          </>
        )
      }
    >
      <ReadResult read={read}>{(found) => <BroadcastDetails workspace={workspace} broadcast={found} />}</ReadResult>
      {broadcast && content && open === "reschedule" && (
        <RescheduleDialog workspace={workspace} broadcast={broadcast} old={content} close={close} />
      )}
      {broadcast && open && open !== "reschedule" && (
        <ControlDialog workspace={workspace} broadcast={broadcast} control={open} close={close} />
      )}
      {isEditing && content && (
        <EditSubjectsDialog workspace={workspace} name={name} content={content} close={() => setEditing(false)} />
      )}
    </Page>
  );
}
