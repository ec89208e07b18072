// Whom a broadcast or an enrolment would reach, and the ceiling that it is confirmed with.
import { useState } from "react";
import { suggestRecipientLimit } from "../document/ceilings";
import { pluralise, formatNumber, formatPercent } from "../format/numbers";
import { TextField } from "./field";
import style from "./reach.module.css";

type ReasonCounts = readonly { code: string; reason: string; count: bigint }[];

export interface ReachCounts {
  members: bigint;
  reached: bigint;
  excluded: ReasonCounts;
  notes: ReasonCounts;
  /** Divides the members who would get a message. */
  consent?: { subscribed: bigint; neverAsked: bigint };
}

const ReasonList = ({ title, reasons }: { title: string; reasons: ReasonCounts }) =>
  reasons.length > 0 && (
    <>
      <p>{title}:</p>
      <ul>
        {reasons.map(({ reason, count }) => (
          <li key={reason}>
            <b>{formatNumber(count)}</b> {reason.charAt(0).toUpperCase() + reason.slice(1)}
          </li>
        ))}
      </ul>
    </>
  );

function ConsentList({ consent: { subscribed, neverAsked } }: Required<Pick<ReachCounts, "consent">>) {
  if (subscribed + neverAsked === 0n) return null;
  const groups = [
    { code: "subscribed", reason: "subscribed", count: subscribed },
    { code: "never_asked", reason: "never asked", count: neverAsked },
  ];
  return <ReasonList title="Recipients by consent" reasons={groups} />;
}

/** `verb` follows "will": "be contacted". */
export function ReachSummary({
  reach: { members, reached, excluded, notes, consent },
  verb,
  noun = "member",
}: {
  reach: ReachCounts;
  verb: string;
  noun?: string;
}) {
  return (
    <div className={style.reach} role="status">
      <p className={style.headline}>
        {formatNumber(reached)} of {pluralise(members, noun)} will {verb}
      </p>
      {consent && <ConsentList consent={consent} />}
      <ReasonList title={`${formatNumber(members - reached)} will not ${verb}`} reasons={excluded} />
      <ReasonList title="Worth checking" reasons={notes} />
    </div>
  );
}

/** Stands in for a `ReachSummary` until the exact count arrives. */
export function EstimatedReach({
  estimate: { members, reached, sampled },
  verb,
  noun = "member",
}: {
  estimate: { members: bigint; reached: bigint; sampled: number };
  verb: string;
  noun?: string;
}) {
  return (
    <div className={style.reach} role="status">
      <p className={style.headline}>
        Estimate: about {formatNumber(reached)} of {pluralise(members, noun)} will {verb}
      </p>
      <p>Based on {formatPercent(sampled, 1)} of customers. You can continue when the exact count is ready.</p>
    </div>
  );
}

/** The field for `at_most`, filled in with room to grow. `value` is undefined while it is invalid or too low. */
export function useRecipientLimit(members: bigint | undefined, hint: string) {
  const [typed, setTyped] = useState<string>();
  const text = typed ?? (members === undefined ? "" : String(suggestRecipientLimit(Number(members))));
  const entered = /^[1-9]\d{0,9}$/.test(text.trim()) ? BigInt(text.trim()) : undefined;
  const isTooLow = entered !== undefined && members !== undefined && entered < members;
  const error = isTooLow
    ? `The audience already has ${pluralise(members, "member")}.`
    : entered === undefined && typed !== undefined
      ? "Enter a whole number, 1 or more."
      : undefined;
  return {
    value: isTooLow ? undefined : entered,
    /** Stops following the count, so that a repeated request is the same one. */
    freeze: () => setTyped(text),
    field: (
      <TextField
        label="Maximum audience size"
        inputMode="numeric"
        hint={hint}
        error={error}
        value={text}
        onChange={({ target }) => setTyped(target.value)}
      />
    ),
  };
}
