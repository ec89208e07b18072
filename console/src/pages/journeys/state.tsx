// The dialogs that change a journey's status or delete it.
import { useState } from "react";
import { Decision, Tag, useWho } from "../../components";
import { journeyTitle, titleOf } from "../../words/states";
import { change, type JourneyInfo, Journeys, JourneyState, refreshAll } from "../../api";
import style from "./state.module.css";
import { lookOf, looks } from "./state-tag";

/** The action that leads to each status, and its effect on customers. */
const changes: Partial<Record<JourneyState, { verb: string; effect: string }>> = {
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

interface Deciding {
  workspace: string;
  journey: JourneyInfo;
  close: () => void;
}

/** For a journey that nobody is in. */
export function DeleteJourney({ workspace, journey, close }: Deciding) {
  const who = useWho({ why: false });
  const title = journeyTitle(journey);
  const act = () =>
    change(Journeys.method.delete, { workspace, journey: journey.name, actor: who.actor() }).finally(refreshAll);
  return (
    <Decision
      title={`Delete ${title}?`}
      verb="Delete journey"
      danger
      ready
      needs={who.needs}
      close={close}
      act={act}
      done={`${title} deleted`}
    >
      {who.fields}
      <p>
        The journey is removed from all lists and no one can enter it. Customer timelines are kept. Publish it again to
        restore it.
      </p>
    </Decision>
  );
}

export function ChangeState({ workspace, journey, close }: Deciding) {
  const [state, setState] = useState(journey.state);
  const who = useWho({ why: false });
  const title = journeyTitle(journey);
  const word = lookOf(state)?.word ?? "";
  const act = () => {
    const request = { workspace, journey: journey.name, actor: who.actor() };
    const done =
      state === JourneyState.ACTIVE
        ? change(Journeys.method.activate, request)
        : change(Journeys.method.deactivate, { ...request, mode: state });
    return done.finally(refreshAll);
  };
  return (
    <Decision
      title={`Change the status of ${title}`}
      verb={`${changes[state]?.verb} journey`}
      danger={state === JourneyState.DROPPED}
      ready={state !== journey.state}
      needs={who.needs}
      close={close}
      act={act}
      done={`${title} is ${word}`}
    >
      {who.fields}
      <fieldset className={style.states}>
        <legend>Status</legend>
        {looks.map((look) => (
          <label key={look.state}>
            <input type="radio" name="state" checked={state === look.state} onChange={() => setState(look.state)} />
            <span>
              <Tag tone={look.tone} icon={look.icon}>
                {titleOf(look.word)}
                {look.state === journey.state && " (current)"}
              </Tag>
              <small>{changes[look.state]?.effect}</small>
            </span>
          </label>
        ))}
      </fieldset>
    </Decision>
  );
}
