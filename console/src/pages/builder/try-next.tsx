// The steps that a test can take next, as buttons.
import { type FormEvent, useState } from "react";
import { type Journey, type Value, type ValueMap, isMap, humaniseId } from "../../document";
import { spellOutDuration, durationUnits } from "../../document/duration";
import { Button, Icon, type IconName } from "../../components";
import { type Choice, Combobox } from "../../components/combobox";
import type { EmailActivity } from "../../document/email-activity";
import { emailVerbs } from "../../document/condition";
import { validateSignalType } from "../../document/signal-type";
import type { NextSignal, TriedNext } from "../../api";
import { stageTitle } from "../../api/journeys/journey";
import { SIGNAL_PLACEHOLDER } from "./forms/input";
import { type JourneyTestStep, formatJourneyDuration } from "./trial";
import { actionAt } from "./try-step";
import style from "./try.module.css";

/** Adds the fields that the journey reads to a signal's data. */
export type CompleteData = (type: string, data: ValueMap) => ValueMap;

/** A step that sends the signal with the data its conditions ask for. */
function signalStep(signal: Pick<NextSignal, "type"> & Partial<NextSignal>, complete: CompleteData): JourneyTestStep {
  const step: JourneyTestStep = { signal: signal.type };
  for (const key of ["data", "attributes"] as const) {
    const asked = JSON.parse(signal[key] || "null") as Value;
    const value = key === "data" ? complete(signal.type, isMap(asked) ? asked : {}) : asked;
    if (isMap(value) && Object.keys(value).length > 0) step[key] = value;
  }
  return step;
}

interface NextStepsProps {
  next: TriedNext | undefined;
  /** The test's virtual time. */
  clock: bigint;
  journey: Journey;
  choices: readonly Choice[];
  /** What later branches ask about emails. No transition waits for these signals, so `next` lacks them. */
  activities: readonly EmailActivity[];
  /** The steps that give the customer members or an account, with their labels. */
  team: readonly [string, JourneyTestStep][];
  signalTitle: (type: string) => string;
  complete: CompleteData;
  add: (step: JourneyTestStep) => void;
}

export function NextSteps({
  next,
  clock,
  journey,
  choices,
  activities,
  team,
  signalTitle,
  complete,
  add,
}: NextStepsProps) {
  const [other, setOther] = useState("");
  const [custom, setCustom] = useState(false);
  const option = (icon: IconName, words: string, step: JourneyTestStep) => (
    <li key={`${words} ${JSON.stringify(step)}`}>
      <Button small onClick={() => add(step)}>
        <Icon name={icon} size={14} /> {words}
      </Button>
    </li>
  );
  const submit =
    (step: (field: (name: string) => string) => JourneyTestStep) => (event: FormEvent<HTMLFormElement>) => {
      event.preventDefault();
      const data = new FormData(event.currentTarget);
      add(step((name) => String(data.get(name)).trim()));
      event.currentTarget.reset();
    };
  const wait = next?.due !== undefined && next.due > clock ? formatJourneyDuration(next.due - clock) : undefined;
  return (
    <ul className={style.next} aria-label="Next step">
      {next?.signals.map((signal) =>
        option("signal", `Send ${signalTitle(signal.type)}`, signalStep(signal, complete)),
      )}
      {activities.map(({ signal, template }) =>
        option("signal", `${emailVerbs.get(signal)?.[0]} “${humaniseId(template)}”`, { signal, data: { template } }),
      )}
      {team.map(([words, step]) => option("plus", words, step))}
      {wait !== undefined && option("clock", `Skip ahead ${spellOutDuration(wait)}`, { after: wait })}
      {next?.results.flatMap(({ action }) => {
        const name = action?.awaited ?? action?.place ?? "";
        const outcomes = actionAt(journey, action?.place ?? "")?.outcomes ?? [];
        const mark = (is: string) =>
          option("action", `Mark ${humaniseId(name)} ${is}`, { result: { action: name, is } });
        const completions = outcomes.map((gives) =>
          option("action", `Complete ${humaniseId(name)} as ${gives}`, { result: { action: name, is: "done", gives } }),
        );
        return [...(outcomes.length > 0 ? completions : [mark("done")]), mark("failed")];
      })}
      {next?.byHand.map((stage) => option("hand", `Move to ${stageTitle(journey, stage)}`, { override: stage }))}
      <li>
        <Button small look="quiet" aria-expanded={custom} onClick={() => setCustom(!custom)}>
          Other step…
        </Button>
      </li>
      {custom && (
        <>
          <li>
            <form onSubmit={submit(() => signalStep({ type: other }, complete))}>
              <Combobox
                required
                aria-label="Signal to send"
                placeholder={SIGNAL_PLACEHOLDER}
                value={other}
                choices={choices}
                toValue={String}
                validate={validateSignalType}
                choose={setOther}
              />
              <Button small type="submit">
                Send
              </Button>
            </form>
          </li>
          <li>
            <form onSubmit={submit((field) => ({ after: `${Number(field("count"))}${field("unit")}` }))}>
              <input required name="count" aria-label="Time to skip" type="number" min={1} max={9999} />
              <select name="unit" aria-label="Time to skip: unit" defaultValue="d">
                {Object.entries(durationUnits).map(([unit, { name }]) => (
                  <option key={unit} value={unit}>
                    {name}s
                  </option>
                ))}
              </select>
              <Button small type="submit">
                Skip ahead
              </Button>
            </form>
          </li>
        </>
      )}
    </ul>
  );
}
