// The first three steps of a new broadcast: its audience, message and time.
import { Link } from "../../routing";
import { call, Customers, type TagCount, useApiQuery, useRead } from "../../api";
import { audienceTitle, useAudiences, useAudienceTitles } from "../../api/audiences/audience-list";
import { Audiences, AudienceState, listMembers } from "../../api/audiences/audiences";
import { supportsTags, useTagCounts } from "../../api/customers/tags";
import { useSignalTitles } from "../../api/signals/signal-titles";
import { Templates } from "../../api/messaging/templates";
import { useTopics } from "../../api/messaging/topics";
import { useWorkspace } from "../../api/workspaces/workspaces";
import { Button, Checkbox, Icon, Notice, Panel, MutedText, SelectField, ReadResult, TextField } from "../../components";
import { EmailView } from "../../components/email/email";
import { emailWithSamples } from "../../document/samples";
import { audienceLabel } from "../../document/measure";
import { pluralise } from "../../format/numbers";
import { toSentence, humaniseId } from "../../format/states";
import { dayKey, toMicros, parseDay } from "../../format/times";
import style from "./broadcasts.module.css";
import { type BroadcastChoices, describeSendTime } from "./status";

interface StepProps {
  workspace: string;
  content: BroadcastChoices;
  choose: (choices: Partial<BroadcastChoices>) => void;
}

// An audience's name has neither of these characters.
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
const useOriginal = (workspace: string, name: string) =>
  useRead(Audiences.method.getBroadcast, { workspace, name }, { every: false, when: name !== "" });

export function AudienceStep({ workspace, content, choose }: StepProps) {
  const read = useAudiences(workspace, 5_000);
  const { everyone, tag, resendOf } = content;
  const tagCounts = useTagCounts(workspace);
  const tagOptions = renderTagOptions(tagCounts.data ?? [], tag);
  const inherited = (useOriginal(workspace, resendOf).data?.content?.exclude ?? []).filter(
    (name) => name !== content.audience && read.data?.audiences.some((one) => one.name === name),
  );
  const exclude = [...new Set([...inherited, ...content.exclude])];
  const titleFor = useAudienceTitles(workspace);
  const signals = useSignalTitles(workspace);
  const without = (name: string) => exclude.filter((other) => other !== name);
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
                  : chosen && `Condition: ${signals.within(audienceLabel(chosen.when))}`
              }
              value={everyone ? EVERYONE_OPTION : (chosen?.name ?? (tag && TAG_OPTION_PREFIX + tag))}
              onChange={({ target: { value } }) => choose({ ...recipientsOfOption(value), exclude: without(value) })}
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
              {supportsTags() && !tagCounts.data && (
                <option disabled>{tagCounts.error ? "The tags could not be loaded" : "Loading tags…"}</option>
              )}
            </SelectField>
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
                    onClick={() => choose({ exclude: without(name) })}
                  >
                    {titleFor(name)} <Icon name="close" size={12} />
                  </Button>
                ))}
              </div>
            )}
            <p>
              {resendOf !== "" && "Only those who were sent the original and have not opened it get this email. "}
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

async function findSampleRecipient(workspace: string, { audience, tag }: BroadcastChoices, signal: AbortSignal) {
  if (audience !== "") return (await listMembers(workspace, audience, { most: 1, signal })).items[0];
  if (tag === "")
    return (await call(Customers.method.list, { workspace, search: "@", pageSize: 1 }, signal)).customers[0];

  // A search also matches parts of tags.
  const { customers } = await call(Customers.method.list, { workspace, search: `tags=${tag}` }, signal);
  return customers.find(({ tags }) => tags.some((one) => one.toLowerCase() === tag.toLowerCase()));
}

/** The email as one of the members would get it. */
export function useSample(workspace: string, content: BroadcastChoices) {
  const { audience, tag, template } = content;
  return useApiQuery(
    ["broadcast sample", workspace, audience, tag, template],
    async (signal) => {
      const customer = (await findSampleRecipient(workspace, content, signal))?.identifiers[0];
      const who = customer ? { customer } : { attributes: JSON.stringify({ email: "sample@example.org" }) };
      const preview = await call(Templates.method.preview, { workspace, name: template, ...who }, signal);
      // The sample customer has no attributes, which says nothing about real members.
      const needsSamples =
        !customer && preview.missing.length > 0 && preview.missing.every((name) => /^customer\b/.test(name));
      return {
        ...preview,
        ...(needsSamples && preview.email && { error: "", email: emailWithSamples(preview.email) }),
        recipient: customer?.value ?? "a sample customer",
      };
    },
    { every: false, when: template !== "" },
  );
}

export const SampleError = ({ sample }: { sample: ReturnType<typeof useSample>["data"] }) =>
  sample?.error && (
    <Notice tone="bad">
      <b>This email would fail for {sample.recipient}.</b> {toSentence(sample.error)}
    </Notice>
  );

export function MessageStep({ workspace, content, choose }: StepProps) {
  const read = useRead(Templates.method.list, { workspace });
  const templates = read.data?.templates.filter(({ isLayout, language }) => !isLayout && !language) ?? [];
  const topics = useTopics(workspace);
  const { template, topic, resendOf } = content;
  const original = useOriginal(workspace, resendOf);
  return (
    <Panel title="What do they get?">
      <ReadResult read={read} lines={2}>
        {() => (
          <div className={style.stack}>
            <div className={style.pair}>
              <SelectField
                label="Template"
                hint={
                  resendOf === "" ? undefined : "To try another subject, duplicate the template and choose the copy."
                }
                value={template}
                onChange={({ target }) => choose({ template: target.value })}
              >
                <option value="" disabled>
                  {templates.length > 0 ? "Choose a template" : "No templates yet"}
                </option>
                {templates.map(({ name }) => (
                  <option key={name} value={name}>
                    {humaniseId(name)}
                  </option>
                ))}
              </SelectField>
              {(topics.length > 0 || topic !== "") && (
                <SelectField
                  label="Topic"
                  hint="Members who aren’t subscribed to the topic are skipped."
                  value={topic}
                  onChange={({ target }) => choose({ topic: target.value || undefined })}
                >
                  {!original.data?.content?.topic && <option value="">None</option>}
                  {topics.map(([id, title]) => (
                    <option key={id} value={id}>
                      {title}
                    </option>
                  ))}
                </SelectField>
              )}
            </div>
            <p>
              {template === "" ? (
                <Link to={{ page: "templates" }}>Write a template</Link>
              ) : (
                <Link to={{ page: "template", name: template }}>Edit the template or send a test</Link>
              )}
            </p>
          </div>
        )}
      </ReadResult>
    </Panel>
  );
}

export function MessagePreview({ workspace, content }: Omit<StepProps, "choose">) {
  const sample = useSample(workspace, content);
  return (
    <Panel title="Preview" beside={sample.data && <MutedText>For {sample.data.recipient}</MutedText>}>
      <ReadResult read={sample}>
        {(shown) => (
          <div className={style.stack}>
            <SampleError sample={shown} />
            {shown.warnings.map((warning) => (
              <Notice key={warning} tone="warn">
                {toSentence(warning)}
              </Notice>
            ))}
            {shown.email && <EmailView email={shown.email} />}
          </div>
        )}
      </ReadResult>
    </Panel>
  );
}

export const isDateTime = (text: string) =>
  /^.{10}T\d\d:\d\d(?::\d\d)?$/.test(text) && parseDay(text.slice(0, 10)) !== undefined;

export const TimeStep = (props: StepProps) => (
  <Panel title="When is it sent?">
    <TimeFields {...props} />
  </Panel>
);

export function TimeFields({ workspace, content, choose }: StepProps) {
  const zone = useWorkspace(workspace).data?.workspace?.timeZone || "UTC";
  const { at, local } = content;
  const [date = "", time = ""] = at.split("T");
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
          onChange={() => schedule(true)}
        />
      </div>
      {at !== "" && (
        <div className={style.pair}>
          <TextField
            type="date"
            label="Date"
            value={date}
            onChange={({ target }) => choose({ at: `${target.value}T${time}` })}
          />
          <TextField
            type="time"
            label="Time of day"
            value={time}
            onChange={({ target }) => choose({ at: `${date}T${target.value}` })}
          />
        </div>
      )}
      {isDateTime(at) && <p>{describeSendTime(content, zone)}.</p>}
      <MutedText>Quiet hours and frequency caps still apply.</MutedText>
    </div>
  );
}
