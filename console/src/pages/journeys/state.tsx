// The dialogs that change a journey's status or delete it.
import { useState } from "react";
import { Checkbox, ConfirmDialog, Notice, Tag, useActorFields } from "../../components";
import { RadioCards } from "../../components/radio-cards";
import { pluralise, formatNumber } from "../../format/numbers";
import { journeyTitle, humaniseId } from "../../format/states";
import { callWrite, type JourneyInfo, Journeys, JourneyState, refreshAll } from "../../api";
import { StaleEntries, useStaleEntries } from "./stale-entries";
import { stateStyleOf, stateStyles } from "./state-tag";

/** The action that leads to each status, and its effect on customers. */
const stateChanges: Partial<Record<JourneyState, { verb: string; effect: string }>> = {
  [JourneyState.ACTIVE]: { verb: "Activate", effect: "Customers enter and move through the journey." },
  [JourneyState.HELD]: {
    verb: "Pause",
    effect: "No one moves. Signals and deadlines are queued, then processed in order when the journey is live again.",
  },
  [JourneyState.DRAINING]: { verb: "Drain", effect: "No new customers enter. Those in progress continue to the end." },
  [JourneyState.DROPPED]: {
    verb: "Deactivate",
    effect: "No one enters. Signals are discarded permanently; deadlines are queued.",
  },
};

interface DialogProps {
  workspace: string;
  journey: JourneyInfo;
  close: () => void;
}

/** For a journey that nobody is in. */
export function DeleteJourneyDialog({ workspace, journey, close }: DialogProps) {
  const who = useActorFields({ why: false });
  const title = journeyTitle(journey);
  const submit = () =>
    callWrite(Journeys.method.delete, { workspace, journey: journey.name, actor: who.actor() }).finally(refreshAll);
  return (
    <ConfirmDialog
      title={`Delete ${title}?`}
      verb="Delete journey"
      danger
      ready
      needs={who.needs}
      close={close}
      act={submit}
      done={`${title} deleted`}
    >
      {who.fields}
      <p>
        The journey is removed from all lists and no one can enter it. Customer timelines are kept. Publish it again to
        restore it.
      </p>
    </ConfirmDialog>
  );
}

/** Says what happens to new entries while a journey is paused. */
export function PauseNotice({ journey }: { journey: JourneyInfo }) {
  return (
    <Notice tone="warn">
      {!journey.entriesWait
        ? `This journey is paused and refuses new entries${journey.refusedEntries > 0n ? `: ${formatNumber(journey.refusedEntries)} so far` : ""}. Change its status to let them wait instead.`
        : `This journey is paused, with ${pluralise(journey.waitingCustomers, "customer")} waiting to enter.`}
    </Notice>
  );
}

export function ChangeStateDialog({ workspace, journey, close }: DialogProps) {
  const [state, setState] = useState(journey.state);
  const [discardEntries, setDiscardEntries] = useState(false);
  const [entriesWait, setEntriesWait] = useState(journey.state !== JourneyState.HELD || journey.entriesWait);
  const isHeld = state === JourneyState.HELD;
  const waiting = journey.waitingCustomers > 0n && pluralise(journey.waitingCustomers, "customer");
  const [admitsStale, setAdmitsStale] = useState(false);
  const releasesEntries =
    waiting !== false && state === JourneyState.ACTIVE && state !== journey.state && !discardEntries;
  const stale = useStaleEntries(workspace, journey.name, releasesEntries);
  const isCounting = releasesEntries && !stale.data && !stale.error;
  const who = useActorFields({ why: false });
  const title = journeyTitle(journey);
  const word = stateStyleOf(state)?.word ?? "";
  const submit = () => {
    const request = { workspace, journey: journey.name, actor: who.actor() };
    const done =
      state === JourneyState.ACTIVE
        ? callWrite(Journeys.method.activate, {
            ...request,
            discardEntries,
            admitStaleEntries: releasesEntries && admitsStale,
          })
        : callWrite(Journeys.method.deactivate, { ...request, mode: state, entriesWait: isHeld && entriesWait });
    return done.finally(refreshAll);
  };
  return (
    <ConfirmDialog
      title={`Change the status of ${title}`}
      verb={`${stateChanges[state]?.verb} journey`}
      danger={state === JourneyState.DROPPED}
      ready={(state !== journey.state && !isCounting) || (isHeld && entriesWait !== journey.entriesWait)}
      needs={who.needs}
      close={close}
      act={submit}
      done={`${title} is ${word}`}
    >
      {who.fields}
      <RadioCards
        legend="Status"
        value={state}
        options={stateStyles.map((look) => ({
          value: look.state,
          label: (
            <Tag tone={look.tone} icon={look.icon}>
              {humaniseId(look.word)}
              {look.state === journey.state && " (current)"}
            </Tag>
          ),
          effect: stateChanges[look.state]?.effect,
        }))}
        choose={setState}
      />
      {isHeld && (
        <Checkbox
          label="Let new entries wait"
          hint="Otherwise, customers who would enter during the pause are refused, not queued."
          checked={entriesWait}
          onChange={({ target }) => setEntriesWait(target.checked)}
        />
      )}
      {waiting && state === JourneyState.ACTIVE && (
        <Checkbox
          label={`Discard the entries of ${waiting} who waited`}
          hint="This also cancels any waiting enrolment of an audience. Otherwise they enter now, within the journey’s entry limits."
          checked={discardEntries}
          onChange={({ target }) => setDiscardEntries(target.checked)}
        />
      )}
      {releasesEntries && <StaleEntries counts={stale} admits={admitsStale} setAdmits={setAdmitsStale} />}
      {waiting && state !== JourneyState.ACTIVE && !isHeld && (
        <Notice tone="warn">
          This discards the entries of {waiting} who waited, and cancels any waiting enrolment.
        </Notice>
      )}
    </ConfirmDialog>
  );
}
