// Replays the recorded signals of recent customers through the live version and the draft.
import { useState } from "react";
import { Link } from "../../routing";
import type { Journey } from "../../document";
import { canConvert } from "../../document/success";
import { Button, Icon, MutedText, ErrorBox } from "../../components";
import { pluralise, formatNumber, formatPercent } from "../../format/numbers";
import { humaniseId } from "../../format/states";
import { type ReplayEnd, type ReplayReport, Journeys, call, toStatusKeyword, useApiQuery } from "../../api";
import { useCan } from "../../api/access/can";
import style from "./dialogs.module.css";

/** Replaying thousands of customers takes longer than reading a page. */
const REPLAY_TIMEOUT_MS = 60_000;

function countOutcomes({ outcomes }: ReplayReport): Map<string, bigint> {
  const ends = new Map<string, bigint>();
  for (const { outcome, status, count } of outcomes) {
    const word = outcome || toStatusKeyword(status);
    ends.set(word, (ends.get(word) ?? 0n) + count);
  }
  return ends;
}

export function Replay({ workspace, journey, text }: { workspace: string; journey: Journey; text: string }) {
  const [asked, setAsked] = useState(false);
  const read = useApiQuery(
    ["replay", workspace, text],
    (signal) => call(Journeys.method.replay, { workspace, text }, signal, REPLAY_TIMEOUT_MS),
    { when: asked, every: false },
  );
  const { data } = read;
  if (!useCan("executions.read")) return null;
  if (!asked) {
    return (
      <p className={style.buttons}>
        <Button small onClick={() => setAsked(true)}>
          <Icon name="play" size={14} /> Replay recorded signals
        </Button>
        <MutedText>See where the last 1,000 customers would have ended up.</MutedText>
      </p>
    );
  }
  if (!data) {
    return read.error ? (
      <ErrorBox error={read.error} again={read.again} />
    ) : (
      <p role="status">Replaying the signals of the last 1,000 customers…</p>
    );
  }
  const { live, text: mine, customers, signals, differ, differences, liveVersion } = data;
  if (!live || !mine || customers === 0n) return <p>There are no recorded signals to replay.</p>;
  const before = countOutcomes(live);
  const after = countOutcomes(mine);
  const rows = [...new Set([...before.keys(), ...after.keys()])].toSorted(
    (a, b) => Number((before.get(b) ?? 0n) - (before.get(a) ?? 0n)) || (a < b ? -1 : 1),
  );
  const title = (stage: string) => journey.stages.find(({ name }) => name === stage)?.title ?? humaniseId(stage);
  const endWords = (end: ReplayEnd | undefined) =>
    end === undefined || end.stage === "" ? "did not enter" : title(end.stage);
  return (
    <div className={style.replay}>
      <p>
        {(canConvert(journey) || before.has("converted")) && (
          <>
            <b>{formatPercent(after.get("converted") ?? 0n, mine.started)}</b> would have converted;{" "}
            {formatPercent(before.get("converted") ?? 0n, live.started)} did with version {liveVersion}.{" "}
          </>
        )}
        <MutedText>
          {data.more ? "The last " : ""}
          {pluralise(customers, "customer")}, {pluralise(signals, "signal")}.
        </MutedText>
      </p>
      <table>
        <thead>
          <tr>
            <th scope="col">Outcome</th>
            <th scope="col">Version {liveVersion}</th>
            <th scope="col">This draft</th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={row}>
              <th scope="row">{humaniseId(row)}</th>
              <td>{formatNumber(before.get(row) ?? 0n)}</td>
              <td>{formatNumber(after.get(row) ?? 0n)}</td>
            </tr>
          ))}
          <tr>
            <th scope="row">In progress</th>
            <td>{formatNumber(live.active)}</td>
            <td>{formatNumber(mine.active)}</td>
          </tr>
        </tbody>
      </table>
      {differ === 0n ? (
        <p>No customer would end up in a different stage.</p>
      ) : (
        <details>
          <summary>{pluralise(differ, "customer")} would end up in a different stage</summary>
          <ul>
            {differences.map(
              ({ customer, live: was, text: now }) =>
                customer && (
                  <li key={`${customer.name}=${customer.value}`}>
                    <Link to={{ page: "customer", customer: { name: customer.name, value: customer.value } }}>
                      {customer.value}
                    </Link>{" "}
                    {endWords(was)} → {endWords(now)}
                  </li>
                ),
            )}
            {differ > BigInt(differences.length) && (
              <li>and {pluralise(differ - BigInt(differences.length), "other", "others")}</li>
            )}
          </ul>
        </details>
      )}
      {data.leftOut.map(({ why, count }) => (
        <p key={why} className={style.quiet}>
          {pluralise(count, "customer")} left out: {why}
        </p>
      ))}
    </div>
  );
}
