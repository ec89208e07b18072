// The email that a broadcast sent or will send, and the clicks on its links.
import { useState } from "react";
import { call, useApiQuery, useRead } from "../../api";
import { type Card, CardHeadingKind, useCards } from "../../api/analytics/dashboards";
import { Audiences, type Broadcast, type BroadcastEmailCopy } from "../../api/audiences/audiences";
import { useEmailLinks } from "../../api/messaging/email-links";
import { Templates } from "../../api/messaging/templates";
import { type Column, MutedText, Notice, Panel, ReadResult, SelectField, Table } from "../../components";
import { EmailView, type RenderedEmail } from "../../components/email/email";
import { groupClicks, type LinkClicks } from "../../document/email-links";
import { emailWithSamples } from "../../document/samples";
import { formatNumber, formatPercent, pluralise } from "../../format/numbers";
import { toSentence } from "../../format/states";
import { formatDateTime } from "../../format/times";
import { trackedCount } from "../../api/messaging/tracking";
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

const clicksCard = (broadcast: string): Card => ({
  title: "Links",
  type: "bar",
  messages: true,
  metric: "events",
  activities: ["email.clicked"],
  by: "event.url",
  where: { "event.broadcast": broadcast },
});

export function LinksPanel({ workspace, broadcast: { name, journey, counts } }: Props) {
  const read = useCards({ workspace, cards: [clicksCard(name)] });
  const links = useEmailLinks(workspace, { journey }).data ?? [];
  const card = read.data?.result.cards[0];
  const missing = read.data?.result.missingShards.length ?? 0;
  const clicked = (card?.rows ?? [])
    .filter(({ heading }) => heading?.kind !== CardHeadingKind.TOTAL)
    .map(({ heading, cells }) => ({ url: heading?.label ?? "", clicks: cells.at(-1)?.value ?? 0 }));

  const tracked = counts ? Number(trackedCount(counts)) : 0;
  const columns: Column<LinkClicks>[] = [
    {
      key: "link",
      title: "Link",
      main: true,
      render: ({ url, label }) => (
        <span className={style.link}>
          {label || url} {label && <MutedText>{url}</MutedText>}
        </span>
      ),
    },
    {
      key: "clicks",
      title: "Clicked",
      number: true,
      render: ({ clicks }) => `${formatNumber(clicks)} (${formatPercent(clicks, tracked)})`,
    },
  ];
  return (
    <Panel title="Clicks by link" flush>
      {missing > 0 && (
        <Notice tone="warn">The counts are incomplete: {pluralise(missing, "shard")} unavailable.</Notice>
      )}
      <ReadResult read={read} lines={2}>
        {() =>
          card?.error ? (
            <Notice tone="warn">{toSentence(card.error)}</Notice>
          ) : (
            <Table
              caption="Clicks by link"
              columns={columns}
              rows={groupClicks(clicked, links)}
              keyOf={({ url }) => url}
            />
          )
        }
      </ReadResult>
    </Panel>
  );
}
