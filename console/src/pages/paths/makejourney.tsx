// Drafts a journey from paths, and previews its effect on the customers who took them.
import { useState } from "react";
import { ConfirmDialog, Notice, ReadResult, SelectField, TextField } from "../../components";
import { pluralise, formatNumber } from "../../format/numbers";
import { usePathDraft } from "../../api/analytics/paths";
import type { DraftProof } from "../../api/generated/sojourn/v1/paths_pb";
import { GenerationWarnings, openGeneratedJourney } from "./generated-journey";
import { formatShare } from "./names";
import style from "./paths.module.css";
import { useGoal } from "./use-goal";
import type { ViewProps } from "./view";

function ReplayedConversions({ proof }: { proof: DraftProof }) {
  const { conversions, keptConversions: kept, conversionsWithoutEntry: missed, extraConversions: extra } = proof;
  if (conversions === 0n) return <Notice tone="warn">Nobody has reached a goal, so conversions are untested.</Notice>;
  return (
    <Notice tone={kept === conversions && extra === 0n ? "good" : "warn"}>
      A replay keeps {formatNumber(kept)} of {pluralise(conversions, "real conversion")}.
      {missed > 0n && ` ${formatNumber(missed)} had no earlier step that starts this journey.`}
      {extra > 0n && ` ${formatNumber(extra)} converted only in the replay.`}
    </Notice>
  );
}

interface MakeJourneyDialogProps extends Omit<ViewProps, "change"> {
  /** The paths to build the journey from. If empty, the most frequent ones are used. */
  paths: readonly (readonly string[])[];
  close: () => void;
}

export function MakeJourneyDialog({ place, ranked, names, paths, close }: MakeJourneyDialogProps) {
  const [title, setTitle] = useState("");
  const [chosenGoal, setChosenGoal] = useState(place.goal);
  const { progress, isSettled } = useGoal(place, ranked, paths[0]?.[0]);
  const goal = chosenGoal ?? progress?.goals[0];
  const isGoalKnown = goal !== undefined || isSettled;
  // A corrected order leads to the map's goal, and to no other.
  const source = chosenGoal === place.goal ? place : { ...place, order: undefined };
  const request = { paths: paths.map((path) => ({ activities: [...path] })) };
  const read = usePathDraft(source, goal, request, isGoalKnown);

  return (
    <ConfirmDialog
      title="Create a journey from these paths"
      verb="Open draft"
      ready={read.data !== undefined}
      needs={title.trim() === "" ? ["a name"] : []}
      close={close}
      act={() => openGeneratedJourney(place.workspace, title.trim(), () => read.data?.text ?? "")}
      done="Draft saved"
    >
      <TextField data-first label="Journey name" value={title} onChange={({ target }) => setTitle(target.value)} />
      <SelectField
        label="Goal"
        hint="Customers convert when they do this, from any stage"
        value={goal ?? ""}
        onChange={({ target }) => setChosenGoal(target.value)}
      >
        {!ranked.activities.includes(goal ?? "") && <option value={goal ?? ""}>{goal ?? "Choose a goal…"}</option>}
        {ranked.activities.map((name) => (
          <option key={name} value={name}>
            {names.title(name)}
          </option>
        ))}
      </SelectField>
      <ReadResult read={read} lines={3}>
        {({ paths: followed, customers, allCustomers, proof, warnings, warningCodes }) => (
          <>
            {proof && <ReplayedConversions proof={proof} />}
            <p>
              The journey covers {pluralise(followed, "path")} taken by {pluralise(Number(customers), "customer")} (
              {formatShare(Number(customers), Number(allCustomers))}).
            </p>
            {proof && (
              <p>
                <b>
                  {formatNumber(proof.same)} of {formatNumber(proof.customers)}
                </b>{" "}
                take the same route when their signals are replayed
                {proof.stopped > 0n && `; ${formatNumber(proof.stopped)} time out because they waited longer than most`}
                .
              </p>
            )}
            <GenerationWarnings place={place} warnings={warnings} warningCodes={warningCodes} />
          </>
        )}
      </ReadResult>
      <p className={style.note}>No one enters the journey until you publish it.</p>
    </ConfirmDialog>
  );
}
