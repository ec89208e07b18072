// The last step of a new broadcast: who will be contacted, who will not and why, and the confirmation.
import { type ReactNode, useId, useRef, useState } from "react";
import { navigate } from "../../routing";
import { call, callWrite, refreshAll, useApiQuery } from "../../api";
import { useAudiences } from "../../api/audiences/audience-list";
import { Audiences, AudienceState, COUNT_TIMEOUT_MS } from "../../api/audiences/audiences";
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
import { ReachSummary, useRecipientLimit } from "../../components/reach";
import { OperationError, localRefusal } from "../../format/api-error";
import { pluralise } from "../../format/numbers";
import { shellQuote } from "../../format/shell";
import { toSentence } from "../../format/states";
import { dayKey, nowMicros } from "../../format/times";
import style from "./broadcasts.module.css";
import { type BroadcastChoices, ContentRows } from "./status";
import { SampleError, useSample } from "./steps";

const isBroadcastName = (text: string) => /^[a-z][a-z0-9_-]{0,47}$/.test(text);

/** The same email on the same day gets the same name, so that it is not sent twice by accident. */
const suggestBroadcastName = ({ template, at, resendOf }: BroadcastChoices) =>
  `${template
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, "-")
    .slice(0, resendOf ? 30 : 37)}${resendOf && "-resend"}-${at.slice(0, 10) || dayKey(nowMicros())}`;

const nameTakenError = (name: string) =>
  new OperationError(
    localRefusal(
      `The broadcast ${name} already exists`,
      "Nothing more was sent. To send another one, choose a new name.",
    ),
  );

function cliCommand(name: string, content: BroadcastChoices, atMost: bigint | undefined) {
  const { audience, everyone, tag, exclude, resendOf, template, topic, at, local, oncePerAddress } = content;
  const flags = Object.entries({
    audience,
    tag,
    "resend-of": resendOf,
    template,
    topic,
    at,
    "at-most": String(atMost ?? ""),
  });
  const given = flags.flatMap(([flag, value]) => (value === "" ? [] : `--${flag} ${shellQuote(value)}`));
  if (everyone) given.unshift("--everyone");
  given.push(...exclude.map((one) => `--exclude ${shellQuote(one)}`));
  if (local) given.push("--local");
  if (oncePerAddress) given.push("--once-per-address");
  return ["sojourn broadcast send", shellQuote(name), ...given].join(" ");
}

export function ReviewStep({
  workspace,
  choices,
  back,
}: {
  workspace: string;
  choices: BroadcastChoices;
  back: ReactNode;
}) {
  const [oncePerAddress, setOncePerAddress] = useState(true);
  const content = { ...choices, oncePerAddress };
  const who = useActorFields({ why: false });
  const [name, setName] = useState(() => suggestBroadcastName(content));
  const isComputing = useAudiences(workspace, 3_000).data?.audiences.some(
    (one) => one.state === AudienceState.COMPUTING && [content.audience, ...content.exclude].includes(one.name),
  );
  const sample = useSample(workspace, content);
  // `useId` in the key bypasses the cache, so recipients are recounted whenever this step opens.
  const read = useApiQuery(
    ["broadcast review", useId(), oncePerAddress],
    (signal) => call(Audiences.method.previewBroadcast, { workspace, content }, signal, COUNT_TIMEOUT_MS),
    { every: false, when: !isComputing },
  );
  // The option is unavailable until the cluster's upgrade is finished.
  const [isOffered, setOffered] = useState(true);
  if (oncePerAddress && read.error?.cause === "earlier_version") {
    setOncePerAddress(false);
    setOffered(false);
  }
  const reach = read.error ? undefined : read.data?.reach;
  const isNow = content.at === "";
  const ceiling = useRecipientLimit(
    reach?.members,
    `If the audience is larger when sending starts, nothing is sent${isNow ? "" : " and the broadcast pauses"}.`,
  );
  /** The names whose requests may have succeeded without a response. */
  const unanswered = useRef(new Set<string>());
  const send = useWrite(async () => {
    ceiling.freeze();
    const request = { workspace, name, content, atMost: ceiling.value, actor: who.actor() };
    const { duplicate } = await callWrite(Audiences.method.sendBroadcast, request, COUNT_TIMEOUT_MS).catch(
      (error: OperationError) => {
        if (error.apiError.unknown) unanswered.current.add(name);
        throw error.apiError.cause === "exists" ? nameTakenError(name) : error;
      },
    );
    if (duplicate && !unanswered.current.has(name)) throw nameTakenError(name);
    announce(isNow ? "Broadcast started" : "Broadcast scheduled");
    navigate({ page: "broadcasts", name }, true);
    void refreshAll();
  });
  const isReady =
    reach &&
    (reach.reached > 0n || !isNow) &&
    ceiling.value !== undefined &&
    isBroadcastName(name) &&
    who.needs.length === 0;
  const verb = `${isNow ? "Send to" : "Schedule for"} ${reach ? pluralise(reach.reached, "customer") : "members"}`;
  return (
    <>
      <Panel title="Review">
        <div className={style.stack}>
          <dl className={style.details}>
            <ContentRows
              workspace={workspace}
              content={choices}
              zone={read.data?.timeZone ?? "the workspace’s time zone"}
            />
          </dl>
          <Checkbox
            label="Send once per address"
            hint="Members who share an email address get one email between them."
            checked={oncePerAddress}
            disabled={!isOffered || send.error?.unknown}
            onChange={({ target }) => setOncePerAddress(target.checked)}
          />
          {isComputing && (
            <Notice tone="warn">The audience is still being computed. The counts will appear when it is ready.</Notice>
          )}
          {read.error && read.data && <ErrorBox error={read.error} again={read.again} />}
          <ReadResult read={read} lines={2}>
            {({ warnings }) =>
              reach && (
                <>
                  <ReachSummary
                    reach={reach}
                    verb="be contacted"
                    noun={content.audience === "" ? "customer" : "member"}
                  />
                  <MutedText>
                    These are today’s numbers. Membership, consent and frequency caps are checked again as each email is
                    sent.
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
          <SampleError sample={sample.data} />
          <MoreOptions needed={!isBroadcastName(name) || !!send.error || (!!reach && ceiling.value === undefined)}>
            <div className={style.pair}>
              <TextField
                code
                label="Broadcast name"
                hint="A name can be used only once, which prevents duplicate sends."
                error={
                  isBroadcastName(name)
                    ? undefined
                    : "Use up to 48 lowercase letters, digits, hyphens and underscores, starting with a letter."
                }
                readOnly={send.error?.unknown}
                value={name}
                onChange={({ target }) => setName(target.value)}
              />
              {ceiling.field}
            </div>
          </MoreOptions>
          {who.fields}
        </div>
      </Panel>
      {send.error && <ErrorBox error={send.error} />}
      <div className={style.buttons}>
        {back}
        <Button needs="journeys.publish" look="primary" disabled={!isReady || send.busy} onClick={send.submit}>
          {send.busy ? "Working…" : send.error?.unknown ? "Try again" : verb}
        </Button>
      </div>
      <CliEquivalent>{cliCommand(name, content, ceiling.value)}</CliEquivalent>
    </>
  );
}
