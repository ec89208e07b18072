// Drafts a journey from paths, and previews its effect on the customers who took them.
import { useState } from "react";
import { navigate } from "../../routing";
import { ConfirmDialog, ReadResult, TextField } from "../../components";
import { currentUserName } from "../../format/me";
import { pluralise, formatNumber } from "../../format/numbers";
import { OperationError, localRefusal } from "../../format/api-error";
import { callWrite, Journeys, useRead } from "../../api";
import { usePathDraft } from "../../api/analytics/paths";
import { zoneForNewJourney } from "../../api/workspaces/workspaces";
import { formatShare } from "./names";
import style from "./paths.module.css";
import type { ViewProps } from "./view";

interface MakeJourneyDialogProps {
  place: ViewProps["place"];
  /** The paths to build the journey from. If empty, the most frequent ones are used. */
  paths: readonly (readonly string[])[];
  close: () => void;
}

export function MakeJourneyDialog({ place, paths, close }: MakeJourneyDialogProps) {
  const { workspace, goal } = place;
  const [name, setName] = useState("");
  const read = usePathDraft(place, paths, goal === undefined ? [] : [goal]);
  const journeys = useRead(Journeys.method.list, { workspace }, { every: false }).data?.journeys ?? [];
  const right = /^[a-z][a-z0-9_]{0,31}$/.test(name);
  const taken = journeys.some((journey) => journey.name === name);
  const act = async () => {
    const draft = read.data?.text ?? "";
    const zone = /^zone:/m.test(draft) ? undefined : await zoneForNewJourney(workspace);
    const text = draft.replace(/^journey: .*$/m, `journey: ${name}${zone ? `\nzone: ${zone}` : ""}`);
    const { saved } = await callWrite(Journeys.method.putDraft, {
      workspace,
      journey: name,
      text,
      expectedRevision: 0n,
      actor: currentUserName(),
    });
    if (!saved) {
      throw new OperationError(
        localRefusal("A draft with this ID already exists", "Choose another ID, or delete that draft."),
      );
    }
    navigate({ page: "builder", workspace, name });
  };
  return (
    <ConfirmDialog
      title="Create a journey from these paths"
      verb="Open draft"
      ready={read.data !== undefined}
      needs={name === "" ? ["an ID"] : taken ? ["an unused ID"] : right ? [] : ["a valid ID"]}
      close={close}
      act={act}
      done="Draft saved"
    >
      <ReadResult read={read} lines={3}>
        {({ paths: followed, customers, allCustomers, proof }) => (
          <>
            <p>
              The journey covers {pluralise(followed, "path")} taken by {pluralise(Number(customers), "customer")} (
              {formatShare(Number(customers), Number(allCustomers))}).
              {place.audience !== undefined && " These numbers include customers outside the audience."}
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
          </>
        )}
      </ReadResult>
      <TextField
        data-first
        label="Journey ID"
        hint="Lowercase letters, digits, underscores"
        code
        value={name}
        maxLength={32}
        onChange={({ target }) => setName(target.value)}
      />
      <p className={style.note}>No one enters the journey until you publish it.</p>
    </ConfirmDialog>
  );
}
