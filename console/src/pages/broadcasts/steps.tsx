// The steps of a new broadcast that choose its audience and its time.
import { Link } from "../../routing";
import { type TagCount, useRead } from "../../api";
import { audienceTitle, useAudiences, useAudienceTitles } from "../../api/audiences/audience-list";
import { Audiences, AudienceState } from "../../api/audiences/audiences";
import { useTagCounts } from "../../api/customers/tags";
import { useTopics } from "../../api/messaging/topics";
import { useWording } from "../../api/signals/wording";
import { useWorkspace } from "../../api/workspaces/workspaces";
import { Button, Checkbox, Icon, Panel, MutedText, SelectField, ReadResult, TextField } from "../../components";
import { audienceLabel } from "../../document/measure";
import { pluralise } from "../../format/numbers";
import { dayKey, nowMicros, toMicros, parseDay } from "../../format/times";
import style from "./broadcasts.module.css";
import { BuyersField } from "./buyers";
import type { BroadcastChoices } from "./choices";
import { describeSendTime } from "./status";
import { SubjectTestPanel } from "./subject-test-fields";

export interface StepProps {
  workspace: string;
  content: BroadcastChoices;
  choose: (choices: Partial<BroadcastChoices>) => void;
}

// The name of an audience or a topic has neither of these characters.
const EVERYONE_OPTION = "*";
const TAG_OPTION_PREFIX = "#";

function recipientsOfOption(option: string): Partial<BroadcastChoices> {
  const nobody = { everyone: false, audience: undefined, tag: undefined };
  if (option === EVERYONE_OPTION) return { ...nobody, everyone: true };
  if (option.startsWith(TAG_OPTION_PREFIX)) return { ...nobody, tag: option.slice(TAG_OPTION_PREFIX.length) };
  return { ...nobody, audience: option };
}

/** The options for the tags in use, and for the chosen tag even if nobody has it. */
function renderTagOptions(counts: readonly TagCount[], chosen: string) {
  const labels = new Map(counts.map(({ tag, customers }) => [tag, `${tag} (${pluralise(customers, "customer")})`]));
  if (chosen !== "" && !labels.has(chosen)) labels.set(chosen, chosen);
  return [...labels].map(([tag, label]) => (
    <option key={tag} value={TAG_OPTION_PREFIX + tag}>
      Tagged {label}
    </option>
  ));
}

/** The broadcast that is being resent, if any. */
const useOriginalBroadcast = (workspace: string, name: string) =>
  useRead(Audiences.method.getBroadcast, { workspace, name }, { every: false, when: name !== "" });

function TopicField({ workspace, content: { topic, noTopic }, choose }: StepProps) {
  const topics = useTopics(workspace);
  if (topics.length === 0 && topic === "") return null;

  const hint = noTopic
    ? "Readers who have left only some topics get it too. Those who have left every topic are skipped."
    : "Readers who aren’t subscribed to the topic are skipped.";
  return (
    <SelectField
      label="Topic"
      hint={hint}
      value={noTopic ? EVERYONE_OPTION : topic}
      onChange={({ target: { value } }) =>
        choose(value === EVERYONE_OPTION ? { topic: undefined, noTopic: true } : { topic: value, noTopic: false })
      }
    >
      <option value="" disabled>
        Choose a topic
      </option>
      {topics.map(([id, title]) => (
        <option key={id} value={id}>
          {title}
        </option>
      ))}
      <option value={EVERYONE_OPTION}>No topic: everyone in the audience</option>
    </SelectField>
  );
}

export function AudienceStep({ workspace, content, choose }: StepProps) {
  const read = useAudiences(workspace, 5_000);
  const { everyone, tag, resendOf } = content;
  const tagCounts = useTagCounts(workspace);
  const tagOptions = renderTagOptions(tagCounts.data ?? [], tag);
  const inherited = (useOriginalBroadcast(workspace, resendOf).data?.content?.exclude ?? []).filter(
    (name) => name !== content.audience && read.data?.audiences.some((one) => one.name === name),
  );
  const exclude = [...new Set([...inherited, ...content.exclude])];
  const titleFor = useAudienceTitles(workspace);
  const wording = useWording(workspace, undefined);
  const exclusionsWithout = (name: string) => exclude.filter((other) => other !== name);
  const chosen = read.data?.audiences.find(({ name }) => name === content.audience);
  const others = read.data?.audiences.filter((one) => one !== chosen && !exclude.includes(one.name)) ?? [];
  return (
    <Panel title="Who gets it?">
      <ReadResult read={read} lines={2}>
        {({ audiences }) => (
          <div className={style.stack}>
            <SelectField
              label="Audience"
              hint={
                everyone
                  ? "All customers who have an email address."
                  : chosen && `Condition: ${audienceLabel(chosen.when, wording)}`
              }
              value={everyone ? EVERYONE_OPTION : (chosen?.name ?? (tag && TAG_OPTION_PREFIX + tag))}
              onChange={({ target: { value } }) =>
                choose({ ...recipientsOfOption(value), exclude: exclusionsWithout(value) })
              }
            >
              <option value="" disabled>
                Choose an audience{tagOptions.length > 0 && " or a tag"}
              </option>
              <option value={EVERYONE_OPTION}>Everyone</option>
              {audiences.map((one) => (
                <option key={one.name} value={one.name}>
                  {audienceTitle(one)} (
                  {one.state === AudienceState.READY ? pluralise(one.members, "member") : "computing"})
                </option>
              ))}
              {tagOptions.length > 0 && <optgroup label="Tags">{tagOptions}</optgroup>}
              {!tagCounts.data && (
                <option disabled>{tagCounts.error ? "The tags could not be loaded" : "Loading tags…"}</option>
              )}
            </SelectField>
            <TopicField workspace={workspace} content={content} choose={choose} />
            {others.length > 0 && (
              <SelectField
                label="Exclude (optional)"
                value=""
                onChange={({ target }) => choose({ exclude: [...exclude, target.value] })}
              >
                <option value="" disabled>
                  Choose an audience to leave out
                </option>
                {others.map((one) => (
                  <option key={one.name} value={one.name}>
                    {audienceTitle(one)}
                  </option>
                ))}
              </SelectField>
            )}
            {exclude.length > 0 && (
              <div className={style.buttons}>
                Except
                {exclude.map((name) => (
                  <Button
                    key={name}
                    small
                    disabled={inherited.includes(name)}
                    aria-label={`Stop excluding ${titleFor(name)}`}
                    onClick={() => choose({ exclude: exclusionsWithout(name) })}
                  >
                    {titleFor(name)} <Icon name="close" size={12} />
                  </Button>
                ))}
              </div>
            )}
            <BuyersField workspace={workspace} content={content} choose={choose} />
            <p>
              {resendOf !== "" &&
                `Only those who were sent the original and have not ${content.resendToNonClickers ? "clicked a link in" : "opened"} it get this email. `}
              {inherited.length > 0 && "The original’s exclusions still apply. "}
              Recipients are selected when sending starts, and anyone who has unsubscribed is skipped.
            </p>
            <p>
              <Link to={{ page: "audience-editor" }}>Create an audience</Link>
            </p>
          </div>
        )}
      </ReadResult>
    </Panel>
  );
}

export const isDateTime = (text: string) =>
  /^.{10}T\d\d:\d\d(?::\d\d)?$/.test(text) && parseDay(text.slice(0, 10)) !== undefined;

/** Whether the start and the end time are each complete or absent. */
export const hasCompleteTimes = ({ at, sendUntil }: BroadcastChoices) =>
  [at, sendUntil].every((time) => time === "" || isDateTime(time));

export const TimeStep = (props: StepProps) => (
  <>
    <Panel title="When is it sent?">
      <TimeFields {...props} />
    </Panel>
    <SubjectTestPanel {...props} />
  </>
);

interface DateTimeFieldsProps {
  labels: readonly [date: string, time: string];
  value: string;
  set: (value: string) => void;
}

function DateTimeFields({ labels, value, set }: DateTimeFieldsProps) {
  const [date = "", time = ""] = value.split("T");
  return (
    <div className={style.pair}>
      <TextField type="date" label={labels[0]} value={date} onChange={({ target }) => set(`${target.value}T${time}`)} />
      <TextField type="time" label={labels[1]} value={time} onChange={({ target }) => set(`${date}T${target.value}`)} />
    </div>
  );
}

function EndTimeFields({ content: { at, sendUntil }, choose, zone }: Omit<StepProps, "workspace"> & { zone: string }) {
  const firstDay = at.slice(0, 10) || dayKey(nowMicros());
  return (
    <>
      <Checkbox
        label="Stop sending at a set time"
        hint={`Emails that are still waiting then are not sent, as when an offer has ended. The time is in ${zone}.`}
        checked={sendUntil !== ""}
        onChange={({ target }) => choose({ sendUntil: target.checked ? `${firstDay}T23:59` : "" })}
      />
      {sendUntil !== "" && (
        <DateTimeFields labels={["Last day", "Stop at"]} value={sendUntil} set={(end) => choose({ sendUntil: end })} />
      )}
    </>
  );
}

export function TimeFields({ workspace, content, choose }: StepProps) {
  const zone = useWorkspace(workspace).data?.workspace?.timeZone || "UTC";
  const { at, local } = content;
  const schedule = (isLocal: boolean) =>
    choose({ local: isLocal, at: at || `${dayKey(toMicros(Date.now() + 86_400_000))}T09:00` });
  const radio = { type: "radio", name: "time" };
  return (
    <div className={style.stack}>
      <div className={style.options} role="radiogroup" aria-label="Time to send">
        <Checkbox
          {...radio}
          label="Immediately"
          checked={at === ""}
          onChange={() => choose({ at: undefined, local: undefined })}
        />
        <Checkbox
          {...radio}
          label="At the same moment for everyone"
          hint={`In the workspace’s time zone, ${zone}.`}
          checked={at !== "" && !local}
          onChange={() => schedule(false)}
        />
        <Checkbox
          {...radio}
          label="At each customer’s local time"
          hint={`Uses their time_zone or timezone attribute. The fallback is ${zone}.`}
          checked={local}
          disabled={content.subjectTest !== undefined}
          onChange={() => schedule(true)}
        />
      </div>
      {at !== "" && (
        <DateTimeFields labels={["Date", "Time of day"]} value={at} set={(start) => choose({ at: start })} />
      )}
      {isDateTime(at) && <p>{describeSendTime(content, zone)}.</p>}
      <EndTimeFields content={content} choose={choose} zone={zone} />
      <MutedText>Quiet hours and frequency caps still apply.</MutedText>
    </div>
  );
}
