// The email that a broadcast sent or will send.
import { useState } from "react";
import { call, useApiQuery, useRead } from "../../api";
import { Audiences, type Broadcast, type BroadcastEmailCopy } from "../../api/audiences/audiences";
import { Templates } from "../../api/messaging/templates";
import { MutedText, Notice, Panel, ReadResult, SelectField } from "../../components";
import { EmailView, type RenderedEmail } from "../../components/email/email";
import { emailWithSamples } from "../../document/samples";
import { toSentence } from "../../format/states";
import { formatDateTime } from "../../format/times";
import style from "./broadcasts.module.css";

interface Props {
  workspace: string;
  broadcast: Broadcast;
}

const SampleEmail = ({ email, error }: { email: RenderedEmail | undefined; error: string }) =>
  email ? <EmailView email={emailWithSamples(email)} /> : <Notice tone="warn">{toSentence(error)}</Notice>;

function EmailCopies({ copies }: { copies: BroadcastEmailCopy[] }) {
  const [position, setPosition] = useState(0);
  const wasEdited = new Set(copies.map(({ since }) => since)).size > 1;
  const describe = ({ since, language }: BroadcastEmailCopy) =>
    `${language || "Default"}${wasEdited ? `, from ${formatDateTime(since)}` : ""}`;
  return (
    <div className={style.stack}>
      {copies.length > 1 && (
        <SelectField
          label={wasEdited ? "Version" : "Language"}
          hint={wasEdited ? "The email or its layout was edited during sending." : undefined}
          value={position}
          onChange={({ target }) => setPosition(Number(target.value))}
        >
          {copies.map((copy, index) => (
            <option key={`${copy.since} ${copy.language}`} value={index}>
              {describe(copy)}
            </option>
          ))}
        </SelectField>
      )}
      <SampleEmail email={copies[position]?.email} error={copies[position]?.error ?? ""} />
    </div>
  );
}

function CurrentEmail({ workspace, broadcast: { content } }: Props) {
  const { template = "", email: text = "" } = content ?? {};
  const subject = content?.subjectTest?.subjects[0] ?? content?.subject;
  const exists = template !== "" || text !== "";
  const read = useRead(Templates.method.preview, { workspace, name: template, text }, { every: false, when: exists });
  if (!exists || read.error?.missing) return <MutedText>No copy of this email was kept.</MutedText>;
  return (
    <ReadResult read={read} lines={8}>
      {({ email, error }) => (
        <SampleEmail email={email && { ...email, subject: subject || email.subject }} error={error} />
      )}
    </ReadResult>
  );
}

export function EmailPanel({ workspace, broadcast }: Props) {
  const { name, state, listed } = broadcast;
  const hasStarted = listed !== undefined;
  const read = useApiQuery(
    ["broadcast emails", workspace, name, state, hasStarted, broadcast.subjectTest?.winner],
    (signal) => call(Audiences.method.getBroadcast, { workspace, name, sentEmails: hasStarted }, signal),
    { every: false, keep: 3 },
  );
  const copies = read.data?.sentEmails ?? [];
  const caption = `${copies.length > 0 ? "As sent" : "As it is today"}, with sample values`;
  return (
    <Panel title="Email" beside={read.data && <MutedText>{caption}</MutedText>}>
      <ReadResult read={read} lines={8}>
        {() =>
          copies.length > 0 ? (
            <EmailCopies copies={copies} />
          ) : (
            <CurrentEmail workspace={workspace} broadcast={broadcast} />
          )
        }
      </ReadResult>
    </Panel>
  );
}
