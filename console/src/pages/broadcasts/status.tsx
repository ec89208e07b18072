// A broadcast's state, progress and content in words.
import { Link } from "../../routing";
import { useAudienceTitles } from "../../api/audiences/audience-list";
import {
  type Broadcast,
  BroadcastState,
  type SubjectTest,
  SubjectTest_PickBy as PickBy,
} from "../../api/audiences/audiences";
import { useTopics } from "../../api/messaging/topics";
import { type IconName, Tag, type Tone } from "../../components";
import { formatList, formatNumber } from "../../format/numbers";
import { type BroadcastTitleLookup, useBroadcastTitles } from "../../api/audiences/broadcast-titles";
import { humaniseId } from "../../format/states";
import { formatDay, formatDuration, toMicros, parseDay } from "../../format/times";
import style from "./broadcasts.module.css";
import { describeExcludedBuyers, resendCondition } from "./buyers";
import type { BroadcastChoices } from "./choices";

const stateStyles: Record<BroadcastState, readonly [label: string, tone: Tone, icon: IconName]> = {
  [BroadcastState.UNSPECIFIED]: ["Unknown", "quiet", "question"],
  [BroadcastState.SCHEDULED]: ["Scheduled", "accent", "calendar"],
  [BroadcastState.SENDING]: ["Sending", "accent", "play"],
  [BroadcastState.PAUSED]: ["Paused", "held", "pause"],
  [BroadcastState.SENT]: ["Sent", "good", "check"],
  [BroadcastState.CANCELLED]: ["Cancelled", "quiet", "stop"],
  [BroadcastState.DROPPED]: ["Dropped", "bad", "warning"],
};

export function StateTag({ broadcast }: { broadcast: Broadcast }) {
  const [label, tone, icon] = stateStyles[broadcast.state] ?? stateStyles[BroadcastState.UNSPECIFIED];
  return (
    <Tag tone={tone} icon={icon}>
      {label}
    </Tag>
  );
}

export function BroadcastProgress({ broadcast: { name, listed, counts } }: { broadcast: Broadcast }) {
  if (!listed || !counts) return null;
  const done = listed - counts.waiting;
  return (
    <span className={style.progress}>
      <progress aria-label={`Progress of ${name}`} value={Number(done)} max={Number(listed)} />
      {formatNumber(done)} of {formatNumber(listed)} done
    </span>
  );
}

/** "Tuesday 5 January 2027 at 09:00, in each customer’s time zone". `zone` is the workspace's. */
export function describeSendTime({ at, local }: Pick<BroadcastChoices, "at" | "local">, zone: string): string {
  if (at === "") return "Immediately";
  const [, date = "", time] = /^(.{10})T(\d\d:\d\d(?::\d\d)?)$/.exec(at) ?? [];
  const start = parseDay(date);
  // The command line also accepts a time with an offset.
  if (!start) return at;
  // Passing 1970 as today forces the weekday and year to be shown.
  return `${formatDay(toMicros(start), 0n)} at ${time}, in ${local ? "each customer’s time zone" : zone}`;
}

/** Who gets a broadcast that has no audience. */
function describeRecipients({ everyone, tag }: BroadcastChoices): string | undefined {
  if (tag !== "") return `Customers tagged “${tag}”`;
  return everyone ? "Everyone" : undefined;
}

/** Who gets a broadcast, for a list. */
export function summariseRecipients(
  content: BroadcastChoices,
  audienceTitle: (name: string) => string,
  broadcastTitle: BroadcastTitleLookup,
): string {
  if (content.resendOf) return `${resendCondition(content)} ${broadcastTitle(content.resendOf)}`;
  return describeRecipients(content) ?? audienceTitle(content.audience);
}

function SubjectTestRows({ test: { subjects, percent, pickBy, waitMinutes } }: { test: SubjectTest }) {
  const best = `the most ${pickBy === PickBy.OPENS ? "opened" : "clicked"} after ${formatDuration(waitMinutes * 60)}`;
  return (
    <>
      <dt>Subjects</dt>
      <dd>
        {subjects.map((subject, position) => (
          <div key={subject}>
            {position + 1}. {subject}
          </div>
        ))}
      </dd>
      <dt>Test</dt>
      <dd>
        On {percent}% of the recipients. The rest get {pickBy === PickBy.SENDER ? "the one that you pick" : best}.
      </dd>
    </>
  );
}

/** The rows of a description list that say what is sent, to whom and when. */
export function ContentRows({
  workspace,
  content,
  zone,
}: {
  workspace: string;
  content: BroadcastChoices;
  zone: string;
}) {
  const { audience, exclude, resendOf, template, topic } = content;
  const audienceTitle = useAudienceTitles(workspace);
  const broadcastTitle = useBroadcastTitles(workspace);
  const topics = new Map(useTopics(workspace));
  const excluded = [...exclude.map(audienceTitle), describeExcludedBuyers(content)].filter(Boolean);
  return (
    <>
      <dt>Audience</dt>
      <dd>
        {describeRecipients(content) ?? (
          <Link to={{ page: "audience", name: audience }}>{audienceTitle(audience)}</Link>
        )}
      </dd>
      {resendOf !== "" && (
        <>
          <dt>{resendCondition(content)}</dt>
          <dd>
            <Link to={{ page: "broadcasts", name: resendOf }}>{broadcastTitle(resendOf)}</Link>
          </dd>
        </>
      )}
      {excluded.length > 0 && (
        <>
          <dt>Except</dt>
          <dd>{formatList(excluded)}</dd>
        </>
      )}
      {!content.oncePerAddress && (
        <>
          <dt>Copies</dt>
          <dd>One per customer</dd>
        </>
      )}
      {template !== "" && (
        <>
          <dt>Template</dt>
          <dd>
            <Link to={{ page: "template", name: template }}>{humaniseId(template)}</Link>
          </dd>
        </>
      )}
      {content.utmTags && (
        <>
          <dt>Links</dt>
          <dd>With UTM tags</dd>
        </>
      )}
      {content.webVersion && (
        <>
          <dt>Web version</dt>
          <dd>With a “View in browser” link</dd>
        </>
      )}
      {(topic !== "" || content.noTopic) && (
        <>
          <dt>Topic</dt>
          <dd>{content.noTopic ? "None" : (topics.get(topic) ?? topic)}</dd>
        </>
      )}
      {content.subjectTest && <SubjectTestRows test={content.subjectTest} />}
      <dt>Time</dt>
      <dd>{describeSendTime(content, zone)}</dd>
      {content.sendUntil !== "" && (
        <>
          <dt>Not sent after</dt>
          <dd>{describeSendTime({ at: content.sendUntil, local: false }, zone)}</dd>
        </>
      )}
    </>
  );
}
