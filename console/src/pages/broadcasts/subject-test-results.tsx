// The results of a broadcast's subject test, and the buttons that pick its winner.
import { useState } from "react";
import { callWrite, refreshAll } from "../../api";
import {
  Audiences,
  type Broadcast,
  BroadcastState,
  type SubjectResult,
  type SubjectTest,
  SubjectTest_PickBy as PickBy,
  type SubjectTestResult,
} from "../../api/audiences/audiences";
import { Button, type Column, ConfirmDialog, MutedText, Panel, Table, Tag, useActorFields } from "../../components";
import { formatNumber, formatPercent } from "../../format/numbers";
import { formatTimePhrase } from "../../format/times";
import { useCan } from "../../routing";
import style from "./broadcasts.module.css";

interface Props {
  workspace: string;
  broadcast: Broadcast;
}

interface Row {
  position: number;
  subject: string;
  counts: SubjectResult;
}

/** What happens, or has happened, to the recipients who are not in the test. */
function describeRest({ endedAt, state }: Broadcast, test: SubjectTest, result: SubjectTestResult): string {
  const { winner, pickedAt = 0n, pickedBy, endsAt } = result;
  if (winner !== undefined) {
    const picker = pickedBy === "" ? "automatically" : `by ${pickedBy}`;
    return `Subject ${winner + 1} was picked for the rest ${picker} ${formatTimePhrase(pickedAt)}, on these results.`;
  }
  if (endedAt !== undefined) return "The broadcast ended before a subject was picked.";
  if (test.pickBy === PickBy.SENDER) return "The rest wait until you pick a subject.";
  if (state === BroadcastState.PAUSED) return "No subject is picked automatically while the broadcast is paused.";
  if (endsAt === undefined) return "The wait for results starts once the test has been sent.";
  return `The rest get the best subject ${formatTimePhrase(endsAt)}.`;
}

function PickDialog({ workspace, broadcast, row, close }: Props & { row: Row; close: () => void }) {
  const who = useActorFields({ why: false });
  const submit = async () => {
    const request = { workspace, name: broadcast.name, subject: row.position, actor: who.actor() };
    await callWrite(Audiences.method.pickBroadcastSubject, request);
    await refreshAll();
  };
  return (
    <ConfirmDialog
      title={`Pick subject ${row.position + 1}`}
      verb="Pick this subject"
      needs={who.needs}
      close={close}
      act={submit}
      done="Subject picked"
    >
      <p>The test ends, and the remaining recipients get “{row.subject}”. This cannot be undone.</p>
      {who.fields}
    </ConfirmDialog>
  );
}

export function SubjectTestResults({ workspace, broadcast }: Props) {
  const [picked, setPicked] = useState<Row>();
  const mayPublish = useCan("journeys.publish");
  const { subjectTest: result, listed, endedAt } = broadcast;
  const test = broadcast.content?.subjectTest;
  if (!test || !result || listed === undefined) return null;

  const mayPick = mayPublish && result.winner === undefined && endedAt === undefined;
  const rows = result.subjects.map((counts, position) => ({
    position,
    counts,
    subject: test.subjects[position] ?? "",
  }));
  const rate = (count: bigint, { tracked }: SubjectResult) =>
    tracked === 0n ? "–" : `${formatNumber(count)} (${formatPercent(count, tracked)})`;
  const columns: Column<Row>[] = [
    {
      key: "subject",
      title: "Subject",
      main: true,
      render: ({ position, subject }) => (
        <span className={style.subject}>
          {position + 1}. {subject} {position === result.winner && <Tag tone="good">Picked</Tag>}
        </span>
      ),
    },
    { key: "sent", title: "Sent", number: true, render: ({ counts }) => formatNumber(counts.sent) },
    { key: "opened", title: "Opened", number: true, render: ({ counts }) => rate(counts.opened, counts) },
    { key: "clicked", title: "Clicked", number: true, render: ({ counts }) => rate(counts.clicked, counts) },
  ];
  const pickColumn: Column<Row> = {
    key: "pick",
    title: "Pick",
    silent: true,
    render: (row) => (
      <Button small needs="executions.act" onClick={() => setPicked(row)}>
        Pick subject {row.position + 1}…
      </Button>
    ),
  };
  return (
    <Panel title="Subject test">
      <div className={style.stack}>
        <Table
          caption="Subject test"
          columns={mayPick ? [...columns, pickColumn] : columns}
          rows={rows}
          keyOf={({ subject }) => subject}
        />
        <p>
          {result.verdict} <MutedText>{describeRest(broadcast, test, result)}</MutedText>
        </p>
      </div>
      {picked && (
        <PickDialog workspace={workspace} broadcast={broadcast} row={picked} close={() => setPicked(undefined)} />
      )}
    </Panel>
  );
}
