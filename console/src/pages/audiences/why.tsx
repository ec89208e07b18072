// Explains why a customer is or is not a member of an audience.
import { useId } from "react";
import {
  type Condition,
  Condition_State,
  MembershipCause,
  call,
  getCustomer,
  parseIdentifier,
  matchingIdentifier,
  useApiQuery,
  useCustomerSearch,
  useDebounced,
} from "../../api";
import { Audiences, type WhyAudienceResponse } from "../../api/audiences/audiences";
import { ErrorBox, type IconName, Notice, Panel, Tag, TextField, type Tone } from "../../components";
import { fieldLabel } from "../../document/labels";
import { audienceLabel } from "../../document/measure";
import { formatList } from "../../format/numbers";
import { toSentence } from "../../format/states";
import { formatTimePhrase, toMicros, formatDateTime } from "../../format/times";
import style from "./audiences.module.css";

const conditionStateStyles: Partial<Record<Condition_State, readonly [string, Tone, IconName]>> = {
  [Condition_State.HOLDS]: ["met", "good", "check"],
  [Condition_State.DOES_NOT_HOLD]: ["not met", "warn", "cross"],
  [Condition_State.ERROR]: ["error", "bad", "warning"],
};

const noTriggerExplanations: Partial<Record<MembershipCause, string>> = {
  [MembershipCause.UNHEARD]: "no journey was listening",
  [MembershipCause.DEFINITION]: "it came from saving the audience, a restore or an upgrade",
  [MembershipCause.PAST]: "it came from an import or a signal over a day old",
  [MembershipCause.MERGE]: "it came from a manual or backfilled merge",
  [MembershipCause.LATE]: "it was overdue after an outage or a restore",
};

/** The server lists missing attributes together with the periods that reach back further than the customer's history. */
function unknownValues({ missing }: Condition, knownSince: bigint | undefined): string[] {
  const fields = missing.filter((name) => name.startsWith("customer"));
  const since = knownSince === undefined ? "" : ` The customer has been known since ${formatDateTime(knownSince)}.`;
  return [
    ...(fields.length > 0 ? [`There is no value for ${formatList(fields.map(fieldLabel))}.`] : []),
    ...(fields.length < missing.length ? [`There is not enough history yet to cover the whole period.${since}`] : []),
  ];
}

function explainMembership({ member, condition, membership, knownSince }: WhyAudienceResponse): string[] {
  const sentences = condition?.state === Condition_State.UNKNOWN ? unknownValues(condition, knownSince) : [];
  if (condition?.error) sentences.push(toSentence(`the condition failed: ${condition.error}`));
  if (!membership) return sentences;
  const { since, changesAt, settling, cause } = membership;
  if (member || settling) sentences.push(`${member ? "Joined" : "Left"} ${formatTimePhrase(since)}.`);
  if (settling) sentences.push("Journeys will react if the change lasts.");
  else if (member && noTriggerExplanations[cause])
    sentences.push(`Joining didn’t start a journey, because ${noTriggerExplanations[cause]}.`);
  if (changesAt !== undefined)
    sentences.push(`${member ? "Leaves" : "Joins"} ${formatTimePhrase(changesAt)}, unless a signal changes that.`);
  return sentences;
}

const withLocalTimes = (text: string) =>
  text.replace(/\b\d{4}-\d\d-\d\dT[\d:.]+Z/g, (time) =>
    Number.isNaN(Date.parse(time)) ? time : formatDateTime(toMicros(Date.parse(time))),
  );

function ConditionPart({ part: { source, state, detail } }: { part: Condition }) {
  const [label, tone, icon] = conditionStateStyles[state] ?? ["unknown", "quiet", "question"];
  return (
    <li>
      <span title={source}>{audienceLabel(source)}</span>
      <Tag tone={tone} icon={icon}>
        {label}
      </Tag>
      {detail !== "" && <small>{withLocalTimes(detail).replaceAll(/`([^`]*)`/g, "“$1”")}</small>}
    </li>
  );
}

function MembershipExplanation({ why }: { why: WhyAudienceResponse }) {
  const parts = why.parts.length > 0 ? why.parts : why.condition ? [why.condition] : [];
  return (
    <>
      <p role="status">
        <b>
          {why.customer?.value} is {why.member ? "a member" : "not a member"}.
        </b>{" "}
        {explainMembership(why).join(" ")}
      </p>
      {why.refusedEntry !== "" && <Notice tone="warn">{toSentence(withLocalTimes(why.refusedEntry))}</Notice>}
      {parts.length > 1 && <p className={style.hint}>{why.anyPartIsEnough ? "One" : "All"} of these must be met:</p>}
      <ul className={style.items}>
        {[...parts.entries()].map(([position, part]) => (
          <ConditionPart key={position} part={part} />
        ))}
      </ul>
    </>
  );
}

interface MembershipExplainerProps {
  workspace: string;
  name: string;
  typed: string;
  type: (text: string) => void;
}

export function MembershipExplainer({ workspace, name, typed, type }: MembershipExplainerProps) {
  const id = useId();
  const wanted = useDebounced(typed.trim(), 300);
  const found = (useCustomerSearch(workspace, typed).data?.customers ?? []).flatMap(
    (one) => matchingIdentifier(one, typed) ?? [],
  );
  const read = useApiQuery(
    ["audience why", workspace, name, wanted],
    async (signal) => {
      const [customer] = (await getCustomer(workspace, parseIdentifier(wanted), signal)).identifiers;
      return call(Audiences.method.why, { workspace, name, customer }, signal);
    },
    { when: wanted !== "" },
  );
  return (
    <Panel title="Check a customer">
      <div className={style.stack}>
        <TextField
          label="Customer"
          placeholder="Email address, or name=value"
          hint={
            read.error?.missing
              ? "No customer has this identifier."
              : !read.data && "See why someone is or is not a member."
          }
          list={id}
          value={typed}
          onChange={({ target }) => type(target.value)}
        />
        <datalist id={id}>
          {[...new Set(found.map((one) => (one.name === "email" ? one.value : `${one.name}=${one.value}`)))].map(
            (text) => (
              <option key={text} value={text} />
            ),
          )}
        </datalist>
        {read.error && !read.error.missing && <ErrorBox error={read.error} again={read.again} />}
        {read.data && <MembershipExplanation why={read.data} />}
      </div>
    </Panel>
  );
}
