// The counts of each message that a stage sends, and of those that every move sends.
import { Fragment } from "react";
import { actionKey } from "../../document/actions";
import { describeEmptyTeam } from "../../document/members";
import type { Action, Stage } from "../../document/model";
import { fillWithSamples } from "../../document/samples";
import { MutedText } from "../../components";
import { formatNumber, formatPercent } from "../../format/numbers";
import { parsePlace } from "../../document/place";
import { trackedCount } from "../../api/messaging/tracking";
import { FigureLink } from "../../steps/figures";
import { type EmailStep, type JourneyResults, type MessageCounts, revenueFigures } from "../../steps/results";
import style from "./stage-panel.module.css";

function skipReasons(
  { kind, skippedNoRelay, skippedNoAddress, skippedNoMembers }: MessageCounts,
  action?: Action,
): string {
  const address = kind === "email" ? "an email address" : "a number or address";
  return [
    ...(skippedNoAddress > 0n ? [`${formatNumber(skippedNoAddress)} without ${address}`] : []),
    ...(skippedNoMembers > 0n ? [`${formatNumber(skippedNoMembers)} ${describeEmptyTeam(action?.team)}`] : []),
    ...(skippedNoRelay > 0n ? [`${formatNumber(skippedNoRelay)} without an email provider`] : []),
  ].join(", ");
}

function countLines(counts: MessageCounts, action: Action | undefined) {
  const { kind, sent, opened, clicked, skipped, failed, untracked } = counts;
  const share = (count: bigint) => count > 0n && formatPercent(Number(count), Number(trackedCount(counts)));
  return [
    { name: "Sent", count: sent },
    ...(kind === "email"
      ? [
          { name: "Opened", count: untracked ? undefined : opened, note: share(opened) },
          { name: "Clicked", count: untracked ? undefined : clicked, note: share(clicked) },
        ]
      : []),
    { name: "Skipped", count: skipped, note: skipReasons(counts, action) },
    { name: "Failed", count: failed },
  ];
}

const isOnMoveAction = ({ place }: MessageCounts) => parsePlace(place).part === "on_move";

/** Undefined if only an earlier version has the message, or if it belongs to no stage. */
export const findMessageAction = (stage: Stage | undefined, { place }: EmailStep) =>
  stage?.actions.find(({ path }) => actionKey(path.slice(2)) === actionKey(place));

const RevenueLines = ({ results, counts }: { results: JourneyResults; counts: MessageCounts }) =>
  revenueFigures(results, counts).map(({ words, ...figure }) => (
    <Fragment key={words}>
      <dt>Revenue {words}</dt>
      <dd>
        <FigureLink results={results} figure={{ ...figure, words: "" }} subject={`revenue ${words}`} />
      </dd>
    </Fragment>
  ));

export function StageMessages({ stage, results }: { stage: Stage; results: JourneyResults }) {
  const messages = results.report.messages.filter((counts) => counts.stage === stage.name || isOnMoveAction(counts));
  return messages.map((counts, index) => {
    const action = findMessageAction(stage, counts);
    const label = action?.label ?? fillWithSamples(counts.label);
    const otherwise = isOnMoveAction(counts) ? "on every move, total for all stages" : "in an earlier version";
    return (
      <div key={`${index} ${label}`} role="group" aria-label={label} className={style.message}>
        <h3>
          {label} <MutedText>{action ? action.timing : otherwise}</MutedText>
        </h3>
        <dl>
          {countLines(counts, action).map(({ name, count, note }) => (
            <Fragment key={name}>
              <dt>{name}</dt>
              <dd>
                {note && <MutedText>({note})</MutedText>} {count === undefined ? "Not tracked" : formatNumber(count)}
              </dd>
            </Fragment>
          ))}
          <RevenueLines results={results} counts={counts} />
        </dl>
        {!counts.untracked && counts.sentUntracked > 0n && (
          <MutedText>
            Open and click rates leave out {formatNumber(counts.sentUntracked)} sent without tracking.
          </MutedText>
        )}
      </div>
    );
  });
}
