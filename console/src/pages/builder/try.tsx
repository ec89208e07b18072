// The test panel: runs the draft with test customers in virtual time, again after every change.
import { useEffect, useRef, useState } from "react";
import type { Journey, Value } from "../../document";
import { Button, Icon, IconButton, ScreenReaderText, TextArea } from "../../components";
import { Status } from "../../api";
import { onlyTypes, useSignalChoices } from "../../api/signals/signal-choices";
import { useWording } from "../../api/signals/wording";
import { readEmailActivities } from "../../document/email-activity";
import { withSignalTitles } from "../../document/signal-titles";
import { emailSignalTitles } from "../../document/wording/signals";
import { signalTitle } from "../../document/wording/sentences";
import { summariseExecution } from "../../api/executions/why";
import { InlineCode } from "../../components/inline-code";
import {
  acceptActualResults,
  acceptAllActualResults,
  parseJourneyTests,
  withSplitGroup,
  withStartTime,
  withStep,
  withStepValue,
  withJourneyTest,
  withoutStep,
  withoutJourneyTest,
} from "./trial";
import { type TestRun, countFailures } from "./tried";
import type { FieldsBySignal } from "./signal-data/received";
import { withSampleData } from "./signal-data/sample-data";
import { teamSteps } from "./team-steps";
import { NextSteps } from "./try-next";
import { TestSetupFields } from "./try-setup";
import { StepLine } from "./try-step";
import style from "./try.module.css";

interface TestPanelProps {
  workspace: string;
  journey: Journey;
  value: Value;
  /** Signal types to suggest. */
  known: readonly string[];
  received: FieldsBySignal;
  tests: string;
  tried: TestRun | undefined;
  change: (tests: string) => void;
  /** Which test customer is shown, from 1. */
  at: number;
  show: (at: number) => void;
  close: () => void;
}

/** Scrolls to a new step, and again when its result arrives. */
function useScrollToNewStep(count: number, finished: boolean) {
  const scroll = useRef<HTMLDivElement>(null);
  const followed = useRef(-1);
  useEffect(() => {
    if (followed.current === count) return;
    scroll.current?.scrollTo({ top: scroll.current.scrollHeight });
    if (finished) followed.current = count;
  }, [count, finished]);
  return scroll;
}

export default function TestPanel({
  workspace,
  journey,
  value,
  known,
  received,
  tests,
  tried,
  change,
  at,
  show,
  close,
}: TestPanelProps) {
  const [asCode, setAsCode] = useState(false);
  const wording = useWording(workspace, value);
  const titleOf = (type: string) => signalTitle(type, wording);
  const titles = new Map([...emailSignalTitles, ...wording.vocabulary.titles]);
  const choices = useSignalChoices(workspace, known);
  const trials = parseJourneyTests(tests);
  const index = Math.min(Math.max(at, 1), Math.max(1, trials?.length ?? 1)) - 1;
  const trial = asCode ? undefined : trials?.[index];
  // The previous result stays in view while the tests run again.
  const response = tried?.response;
  const found = response?.tests[index];
  const last = found?.steps.at(-1);
  const clock = last?.at ?? found?.start ?? 0n;
  const steps = trial?.steps ?? [];
  const finished = tried?.tests === tests && found?.steps.length === steps.length;
  const failed = found !== undefined && countFailures(found) > 0;
  const unsaved = steps.some((step) => step["expect"] === undefined);
  const failing = response?.tests.flatMap((test, number) => (countFailures(test) > 0 ? number : [])) ?? [];
  const execution = last?.why?.execution;
  const stage = execution?.status === Status.ACTIVE ? execution.stage : undefined;

  const scroll = useScrollToNewStep(steps.length, finished);

  const addCustomer = () => {
    const next = withJourneyTest(tests, value);
    change(next);
    show(parseJourneyTests(next)?.length ?? 1);
  };
  return (
    <section className={style.try} aria-label="Test">
      <div className={style.head}>
        <h2>Test</h2>
        <div className={style.tests}>
          {trials?.map(({ name }, number) => {
            const result = response?.tests[number];
            return (
              <button
                key={`${number} ${name}`}
                type="button"
                className={style.who}
                title={name}
                aria-pressed={number === index}
                onClick={() => show(number + 1)}
              >
                {result && countFailures(result) > 0 && (
                  <span data-tone="bad">
                    <Icon name="cross" size={12} />
                    <ScreenReaderText>Fails: </ScreenReaderText>
                  </span>
                )}
                <span>{name}</span>
              </button>
            );
          })}
        </div>
        <Button small look="quiet" onClick={addCustomer} disabled={!trials}>
          <Icon name="plus" size={14} /> Add customer
        </Button>
        <span className={style.end} />
        {steps.length > 0 && (
          <Button
            small
            disabled={!finished || !response?.asTest || (!unsaved && !failed)}
            onClick={() => change(acceptActualResults(tests, response?.asTest ?? "", index))}
          >
            {failed ? "Accept new results" : unsaved ? "Save as test" : "Saved as test"}
          </Button>
        )}
        <Button small look="quiet" aria-pressed={asCode} onClick={() => setAsCode(!asCode)}>
          {asCode ? "Show steps" : "Edit as YAML"}
        </Button>
        {trial && (
          <IconButton
            small
            icon="trash"
            label="Delete this test customer"
            onClick={() => change(withoutJourneyTest(tests, index))}
          />
        )}
        <IconButton small icon="close" label="Close test panel" onClick={close} />
      </div>
      <div ref={scroll} className={style.scroll}>
        {trial ? (
          <>
            <TestSetupFields
              key={index}
              start={found?.start}
              setStart={(start) => change(withStartTime(tests, index, start))}
              journey={journey}
              trial={trial}
              choose={(split, group) => change(withSplitGroup(tests, index, split, group))}
            />
            {steps.length === 0 && (
              <p className={style.note}>
                Choose the first step for {Object.values(trial.customer).join(", ")}. This is a simulation: no real
                customer is affected and nothing is sent.
              </p>
            )}
            <ol aria-label={`Steps of ${trial.name}`}>
              {steps.map((step, number) => (
                <StepLine
                  // Steps have no identity other than their position.
                  // oxlint-disable-next-line react/no-array-index-key
                  key={`${index} ${number}`}
                  step={step}
                  tried={found?.steps[number]}
                  start={found?.start ?? 0n}
                  signalTitle={titleOf}
                  journey={journey}
                  change={(key, next) => change(withStepValue(tests, index, number, key, next))}
                  remove={number === steps.length - 1 ? () => change(withoutStep(tests, index, number)) : undefined}
                />
              ))}
            </ol>
            {last?.why && (
              <p className={style.note}>{withSignalTitles(summariseExecution(last.why, journey, clock), titles)}</p>
            )}
            {failed && (
              <p className={style.note}>
                The journey no longer does what this test recorded. If you meant to change it, accept the new results.{" "}
                {failing.length > 1 && (
                  <Button
                    small
                    disabled={!finished || !response?.asTest}
                    onClick={() => change(acceptAllActualResults(tests, response?.asTest ?? "", failing))}
                  >
                    Accept for the {failing.length} failing tests
                  </Button>
                )}
              </p>
            )}
          </>
        ) : (
          <div className={style.note}>
            <TextArea
              code
              rows={12}
              label="Tests, in the format of sojourn journey test"
              value={tests}
              onChange={(event) => change(event.target.value)}
            />
          </div>
        )}
        {tried?.failed !== undefined && (
          <p className={style.note}>{tried.failed}. Your steps are kept, and run again after your next change.</p>
        )}
        {response?.problems.some(({ warning }) => !warning) && (
          <p className={style.note} data-tone="warn">
            Fix the journey’s problems to run the test.
          </p>
        )}
        {response?.testProblems.map(({ line, message }) => (
          <p key={`${line} ${message}`} className={style.note} data-tone="bad" role="alert">
            Line {line} of the tests: <InlineCode>{message}</InlineCode>
          </p>
        ))}
      </div>
      {trial && (
        <NextSteps
          next={found?.next}
          clock={clock}
          journey={journey}
          choices={onlyTypes(choices)}
          activities={stage === undefined ? [] : [...readEmailActivities(value).values()]}
          team={teamSteps(value, trial)}
          signalTitle={titleOf}
          complete={(type, data) => withSampleData({ journey, value, stage }, received, type, data, wording.vocabulary)}
          add={(step) => change(withStep(tests, index, step))}
        />
      )}
    </section>
  );
}
