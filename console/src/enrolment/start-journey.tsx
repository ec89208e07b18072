// Starts a journey for an audience's current members, after counting them.
import { useState } from "react";
import { navigate } from "../routing";
import { call, callWrite, Journeys, useDebounced, useRead } from "../api";
import { audienceTitle } from "../api/audiences/audience-list";
import { type Audience, Audiences, COUNT_TIMEOUT_MS } from "../api/audiences/audiences";
import { useReachReview, useSampledReachReview } from "../api/audiences/review";
import { Checkbox, ConfirmDialog, MoreOptions, Notice, SelectField, ReadResult, useActorFields } from "../components";
import { EstimatedReach, ReachSummary, useRecipientLimit } from "../components/reach";
import { missingFieldsWarning, useSignalData } from "../components/signal-data";
import { LiveJourneyEmails } from "../email/journey-emails";
import { newIdempotencyId } from "../format/ids";
import { pluralise } from "../format/numbers";
import { journeyTitle } from "../format/states";

interface EnrolmentChoices {
  workspace: string;
  audience: string;
  journey: string;
  again: boolean;
}

const withSignalData = (choices: EnrolmentChoices, json: string) => ({
  ...choices,
  data: new TextEncoder().encode(json),
});

/** The arguments of `useReachReview` and `useSampledReachReview`. */
function reviewQuery(dialogId: string, choices: EnrolmentChoices, json: string) {
  const key = ["enrolment", dialogId, choices.journey, choices.again, json];
  const request = (estimate: boolean, signal: AbortSignal) =>
    call(Audiences.method.enrolAudience, { ...withSignalData(choices, json), estimate }, signal, COUNT_TIMEOUT_MS);
  return [key, request, choices.journey !== ""] as const;
}

interface StartJourneyDialogProps {
  workspace: string;
  audience: Audience;
  /** The journey that is selected at first. */
  journey?: string;
  close: () => void;
}

export function StartJourneyDialog({ workspace, audience, journey: proposed = "", close }: StartJourneyDialogProps) {
  const who = useActorFields({ why: false });
  const [id] = useState(newIdempotencyId);
  const [journey, setJourney] = useState(proposed);
  const [again, setAgain] = useState(false);
  const journeys = useRead(Journeys.method.list, { workspace }, { every: false }).data?.journeys ?? [];
  const choices = { workspace, audience: audience.name, journey, again };

  // The fields come from a review without data, so that they stay in view if a value is refused.
  const withoutData = useSampledReachReview(...reviewQuery(id, { ...choices, again: false }, "{}")).data;
  const data = useSignalData(withoutData?.journeyFields, withoutData?.timeFields);
  const reviewedJson = useDebounced(data.json, 400);
  const { read, estimate } = useReachReview(...reviewQuery(id, choices, reviewedJson));
  const reach = read.data?.reach;

  const ceiling = useRecipientLimit(reach?.members, "If the audience has more members than this, nobody is enrolled.");
  const submit = async () => {
    ceiling.freeze();
    const start = { ...withSignalData(choices, reviewedJson), id, atMost: ceiling.value, actor: who.actor() };
    const { batch } = await callWrite(Audiences.method.enrolAudience, start, COUNT_TIMEOUT_MS);
    navigate({ page: "batches", number: Number(batch?.number) });
  };
  return (
    <ConfirmDialog
      fullHeight={journey !== ""}
      wide
      title={`Start a journey for ${audienceTitle(audience)}`}
      verb={reach ? `Enrol ${pluralise(reach.reached, "member")}` : "Enrol members"}
      ready={reviewedJson === data.json && reach !== undefined && reach.reached > 0n && ceiling.value !== undefined}
      needs={[...(journey === "" ? ["a journey"] : []), ...who.needs]}
      close={close}
      act={submit}
      done="Enrolment started"
    >
      <SelectField
        data-first
        label="Journey"
        hint="Members start in the first stage, unless the journey has a trigger for this audience. Daily entry limits don’t apply."
        value={journey}
        onChange={({ target }) => setJourney(target.value)}
      >
        <option value="" disabled>
          Choose a journey
        </option>
        {journeys.map((one) => (
          <option key={one.name} value={one.name}>
            {journeyTitle(one)}
          </option>
        ))}
      </SelectField>
      {data.inputs}
      {data.missing.length > 0 && <Notice tone="warn">{missingFieldsWarning(data.missing)}</Notice>}
      <Checkbox
        label="Also enrol members who have already finished this journey"
        hint="The journey’s re-entry rule still applies."
        checked={again}
        onChange={({ target }) => setAgain(target.checked)}
      />
      {estimate && <EstimatedReach estimate={estimate} verb="enter" />}
      {journey !== "" && (
        <ReadResult read={read} lines={2}>
          {() =>
            reach && (
              <>
                <ReachSummary reach={reach} verb="enter" />
                <MoreOptions needed={ceiling.value === undefined}>{ceiling.field}</MoreOptions>
              </>
            )
          }
        </ReadResult>
      )}
      {journey !== "" && <LiveJourneyEmails workspace={workspace} journey={journey} entryData={reviewedJson} />}
      {who.fields}
    </ConfirmDialog>
  );
}
