// Whether a journey is live, and how that is changed.
import { useState } from "react";
import { Decision, type IconName, Tag, type Tone, useWho } from "../../parts";
import { journeyTitle, titleOf } from "../../words/states";
import { change, type JourneyInfo, Journeys, JourneyState, refreshAll } from "../../wire";
import style from "./journeys.module.css";

interface Look {
  state: JourneyState;
  word: string;
  verb: string;
  tone: Tone;
  icon: IconName;
  does: string;
}

const looks: Look[] = [
  {
    state: JourneyState.ACTIVE,
    word: "live",
    verb: "Activate",
    tone: "good",
    icon: "play",
    does: "Customers enter and move through the journey.",
  },
  {
    state: JourneyState.HELD,
    word: "paused",
    verb: "Pause",
    tone: "held",
    icon: "pause",
    does: "No one moves. Signals and deadlines are queued, then processed in order when the journey is live again.",
  },
  {
    state: JourneyState.DRAINING,
    word: "draining",
    verb: "Drain",
    tone: "warn",
    icon: "action",
    does: "No new customers enter. Those in progress continue to the end.",
  },
  {
    state: JourneyState.DROPPED,
    word: "deactivated",
    verb: "Deactivate",
    tone: "bad",
    icon: "stop",
    does: "No one enters. Signals are discarded permanently; deadlines are queued.",
  },
];

const lookOf = (state: JourneyState) => looks.find((look) => look.state === state) ?? looks[0];

export function StateTag({ state }: { state: JourneyState }) {
  const look = lookOf(state);
  return look ? (
    <Tag tone={look.tone} icon={look.icon}>
      {look.word}
    </Tag>
  ) : null;
}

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
      verb={`${lookOf(state)?.verb} journey`}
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
              <small>{look.does}</small>
            </span>
          </label>
        ))}
      </fieldset>
    </Decision>
  );
}
