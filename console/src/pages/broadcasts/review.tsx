// The last step of a new broadcast: who will be contacted, who will not and why, and the confirmation.
import { type ReactNode, useId, useRef, useState } from "react";
import { navigate } from "../../routing";
import { call, callWrite, refreshAll } from "../../api";
import { useAudiences } from "../../api/audiences/audience-list";
import {
  Audiences,
  AudienceState,
  COUNT_TIMEOUT_MS,
  type PreviewBroadcastResponse,
  type SendingDuration,
  type SubjectTest,
  SubjectTest_PickBy as PickBy,
} from "../../api/audiences/audiences";
import { broadcastTitleOf } from "../../api/audiences/broadcast-titles";
import { useReachReview } from "../../api/audiences/review";
import {
  announce,
  CliEquivalent,
  Button,
  Checkbox,
  ErrorBox,
  MoreOptions,
  Notice,
  Panel,
  MutedText,
  ReadResult,
  TextField,
  useActorFields,
  useWrite,
} from "../../components";
import { EstimatedReach, ReachSummary, useRecipientLimit } from "../../components/reach";
import { OperationError, clientSideError } from "../../format/api-error";
import { pluralise } from "../../format/numbers";
import { shellQuote } from "../../format/shell";
import { toSentence } from "../../format/states";
import { formatDuration, formatTimePhrase } from "../../format/times";
import style from "./broadcasts.module.css";
import type { BroadcastChoices } from "./choices";
import { requireDraftRevision, useExistingBroadcasts } from "./drafts";
import { MessagePreview } from "./message";
import { RefusalNotice } from "./refusal";
import {
  findEarlierSend,
  freeName,
  isBroadcastName,
  storesTitles,
  suggestName,
  suggestTitle,
  titleToStore,
} from "./names";
import { TitleField } from "./rename";
import { ContentRows } from "./status";
import type { StepProps } from "./steps";

const nameTakenError = (name: string) =>
  new OperationError(
    clientSideError(
      `A broadcast with the ID ${name} already exists`,
      "Nothing more was sent. Check the list of broadcasts before you send another.",
    ),
  );

const subjectTestFlags = ({ subjects, percent, waitMinutes, pickBy }: SubjectTest) => [
  ...subjects.map((subject) => `--test-subject ${shellQuote(subject)}`),
  `--test-share ${percent} --test-wait ${waitMinutes}m --pick-by ${PickBy[pickBy].toLowerCase()}`,
];

function cliCommand(name: string, content: BroadcastChoices, atMost: bigint | undefined) {
  const { audience, everyone, tag, exclude, resendOf, template, topic, at, local } = content;
  const flags = Object.entries({
    title: content.title,
    audience,
    tag,
    "resend-of": resendOf,
    template,
    email: content.email && "FILE",
    subject: content.subject,
    topic,
    at,
    "send-until": content.sendUntil,
    "at-most": String(atMost ?? ""),
  });
  const given = flags.flatMap(([flag, value]) => (value === "" ? [] : `--${flag} ${shellQuote(value)}`));
  if (everyone) given.unshift("--everyone");
  given.push(...exclude.map((one) => `--exclude ${shellQuote(one)}`));
  if (content.resendToNonClickers) given.push("--non-clickers");
  if (content.excludeBuyersSinceOriginal) given.push("--exclude-buyers since-original");
  if (content.excludeBuyersDays > 0) given.push(`--exclude-buyers ${content.excludeBuyersDays}`);
  if (content.utmTags) given.push("--utm-tags");
  if (content.webVersion) given.push("--web-version");
  if (content.subjectTest) given.push(...subjectTestFlags(content.subjectTest));
  if (local) given.push("--local");
  if (content.noTopic) given.push("--no-topic");
  if (content.perCustomer) given.push("--per-customer");
  return ["sojourn broadcast send", shellQuote(name), ...given].join(" ");
}

function describeDuration({ seconds, atLeast }: SendingDuration) {
  const minutes = Math.round(Number(seconds) / 60);
  const time = formatDuration(minutes * 60);
  if (!atLeast) return minutes === 0 ? "Less than a minute" : `About ${time}`;
  const reason = "the relay’s speed has not been measured yet";
  return minutes === 0 ? `Unknown, because ${reason}` : `At least ${time}; ${reason}`;
}

/** From this duration on, the review also says when the last email will go. */
const LONG_SECONDS = 3_600n;

/** When sending is expected to end, if that is not soon after it starts. */
function describeLastEmail({ lastEmailAt, dailyLimit, duration }: PreviewBroadcastResponse): string | undefined {
  if (lastEmailAt === undefined) return undefined;
  const expected = `Expected ${formatTimePhrase(lastEmailAt)}`;
  if (dailyLimit > 0) return `${expected}, because of the daily limit of ${pluralise(dailyLimit, "email")}`;
  return duration && duration.seconds >= LONG_SECONDS ? expected : undefined;
}

interface ReviewStepProps extends StepProps {
  /** The draft's name, which the broadcast keeps so that nobody can send the draft again. */
  draft: string | undefined;
  /** The revision of the draft that `content` is based on; 0 without a draft. */
  revision: bigint;
  back: ReactNode;
  onSent: () => void;
}

export function ReviewStep({ workspace, draft, revision, content, choose, back, onSent }: ReviewStepProps) {
  const { perCustomer } = content;
  const who = useActorFields({ why: false });
  const [title, setTitle] = useState(() => content.title || suggestTitle(content));
  const rename = (typed: string) => {
    setTitle(typed);
    choose({ title: typed.trim() });
  };
  const titled = { ...content, title: titleToStore(title) };
  const existing = useExistingBroadcasts(workspace);
  // Sending fixes the name, so that a retry cannot create a second broadcast.
  const [fixedName, setName] = useState(draft);
  const name = fixedName ?? freeName(suggestName(content), existing?.named ?? []);
  const others = existing?.broadcasts.filter((one) => one.name !== fixedName) ?? [];
  const earlier = findEarlierSend(content, others);
  const [wantsRepeat, setWantsRepeat] = useState(false);
  const isComputing = useAudiences(workspace, 3_000).data?.audiences.some(
    (one) => one.state === AudienceState.COMPUTING && [content.audience, ...content.exclude].includes(one.name),
  );
  // `useId` in the key bypasses the cache, so recipients are recounted whenever this step opens.
  const { read, estimate } = useReachReview(
    ["broadcast review", useId(), perCustomer],
    (isSample, signal) =>
      call(Audiences.method.previewBroadcast, { workspace, content, estimate: isSample }, signal, COUNT_TIMEOUT_MS),
    !isComputing,
  );
  const noun = content.audience === "" ? "customer" : "member";
  const reach = read.error ? undefined : read.data?.reach;
  const isNow = content.at === "";
  const ceiling = useRecipientLimit(
    reach?.members,
    `If the audience is larger when sending starts, nothing is sent${isNow ? "" : " and the broadcast pauses"}.`,
  );
  /** The names whose requests may have succeeded without a response. */
  const unanswered = useRef(new Set<string>());
  /** Someone else has taken the name since this step opened. */
  const giveUpName = () => {
    setName(draft);
    void refreshAll();
    return nameTakenError(name);
  };
  const send = useWrite(async () => {
    if (!unanswered.current.has(name)) await requireDraftRevision(workspace, name, revision);
    ceiling.freeze();
    setName(name);
    const request = { workspace, name, content: titled, atMost: ceiling.value, actor: who.actor() };
    const { duplicate } = await callWrite(Audiences.method.sendBroadcast, request, COUNT_TIMEOUT_MS).catch(
      (error: OperationError) => {
        if (error.apiError.unknown) unanswered.current.add(name);
        throw error.apiError.cause === "exists" ? giveUpName() : error;
      },
    );
    if (duplicate && !unanswered.current.has(name)) throw giveUpName();
    onSent();
    announce(isNow ? "Broadcast started" : "Broadcast scheduled");
    navigate({ page: "broadcasts", name }, true);
    void refreshAll();
  });
  const waitsForSender = content.subjectTest?.pickBy === PickBy.SENDER;
  const lacksTestResults = content.subjectTest && !waitsForSender && read.data?.untracked;
  const lastEmail = read.data && describeLastEmail(read.data);
  const isReady =
    reach &&
    !lacksTestResults &&
    (reach.reached > 0n || !isNow) &&
    !read.data?.refusal &&
    ceiling.value !== undefined &&
    isBroadcastName(name) &&
    existing !== undefined &&
    (!earlier || wantsRepeat) &&
    who.needs.length === 0;
  const verb = `${isNow ? "Send to" : "Schedule for"} ${reach ? pluralise(reach.reached, "customer") : "members"}`;
  return (
    <>
      <div className={style.halves}>
        <Panel title="Review">
          <div className={style.stack}>
            <dl className={style.details}>
              <ContentRows
                workspace={workspace}
                content={{ ...content, oncePerAddress: true }}
                zone={read.data?.timeZone ?? "the workspace’s time zone"}
              />
              {read.data?.duration && !waitsForSender && (
                <>
                  <dt>Duration</dt>
                  <dd>{describeDuration(read.data.duration)}</dd>
                </>
              )}
              {lastEmail && (
                <>
                  <dt>Last email</dt>
                  <dd>{lastEmail}</dd>
                </>
              )}
              {read.data?.untracked && (
                <>
                  <dt>Opens and clicks</dt>
                  <dd>Not tracked, so you can’t resend to non-openers</dd>
                </>
              )}
              {read.data?.tracksOnlyAgreed && (
                <>
                  <dt>Opens and clicks</dt>
                  <dd>Tracked only for recipients who agreed</dd>
                </>
              )}
            </dl>
            <Checkbox
              label="Send one email per customer"
              hint="For notices about a contract. Otherwise, customers who share an address get one email between them."
              checked={perCustomer}
              disabled={send.error?.unknown}
              onChange={({ target }) => choose({ perCustomer: target.checked })}
            />
            {isComputing && (
              <Notice tone="warn">
                The audience is still being computed. The counts will appear when it is ready.
              </Notice>
            )}
            {read.error && read.data && <ErrorBox error={read.error} again={read.again} />}
            {estimate && <EstimatedReach estimate={estimate} verb="be contacted" noun={noun} />}
            <ReadResult read={read} lines={2}>
              {({ warnings, refusal }) =>
                reach && (
                  <>
                    <ReachSummary reach={reach} verb="be contacted" noun={noun} />
                    {refusal && <RefusalNotice workspace={workspace} code={refusal.code} reach={reach} />}
                    <MutedText>
                      These are today’s numbers. Membership, consent and frequency caps are checked again as each email
                      is sent.
                      {!isNow &&
                        ceiling.value !== undefined &&
                        ` The broadcast pauses if the audience grows beyond ${pluralise(ceiling.value, "member")} before it starts.`}
                    </MutedText>
                    {warnings.map((warning) => (
                      <Notice key={warning} tone="warn">
                        {toSentence(warning)}
                      </Notice>
                    ))}
                  </>
                )
              }
            </ReadResult>
            {earlier && (
              <Notice tone="warn">
                <p>
                  “{broadcastTitleOf(earlier)}” seems to be the same email, for the same recipients on the same day.
                </p>
                <Checkbox
                  label="Send it to them again"
                  checked={wantsRepeat}
                  onChange={({ target }) => setWantsRepeat(target.checked)}
                />
              </Notice>
            )}
            {storesTitles() && <TitleField value={title} set={rename} />}
            <MoreOptions needed={!isBroadcastName(name) || !!send.error || (!!reach && ceiling.value === undefined)}>
              <div className={style.pair}>
                <TextField
                  code
                  label="ID"
                  hint="For commands and UTM tags. It can be used only once."
                  error={
                    isBroadcastName(name)
                      ? undefined
                      : "Use up to 48 lowercase letters, digits, hyphens and underscores, starting with a letter."
                  }
                  readOnly={draft !== undefined || send.error?.unknown}
                  value={name}
                  onChange={({ target }) => setName(target.value)}
                />
                {ceiling.field}
              </div>
            </MoreOptions>
            {who.fields}
            {send.error && <ErrorBox error={send.error} />}
            <div className={style.buttons}>
              {back}
              <Button needs="journeys.publish" look="primary" disabled={!isReady || send.busy} onClick={send.submit}>
                {send.busy ? "Working…" : send.error?.unknown ? "Try again" : verb}
              </Button>
            </div>
          </div>
        </Panel>
        <MessagePreview workspace={workspace} content={content} />
      </div>
      <CliEquivalent>{cliCommand(name, titled, ceiling.value)}</CliEquivalent>
    </>
  );
}
