// Runs a draft's tests, and summarises the result in a badge.
import { useEffect, useState } from "react";
import { Tag } from "../../components";
import { pluralise } from "../../format/numbers";
import { Journeys, type TriedTest, type TryResponse, call, toApiError } from "../../api";
import { type EmailEdits, editsToRequest } from "./email-edits";
import { loadUnsavedEmails } from "./starters/unsaved-emails";
import { parseJourneyTests } from "./trial";

export interface TestRun {
  /** The test file that was run. */
  tests: string;
  response?: TryResponse;
  /** Why the tests could not be run. */
  failed?: string;
}

/** Runs the tests 300 ms after the last edit to them or to the journey. Outdated responses are ignored. */
export function useTestRun(workspace: string, text: string, tests: string, emails: EmailEdits): TestRun | undefined {
  const [tried, setTried] = useState<TestRun>();
  const some = tests.trim() !== "";
  useEffect(() => {
    if (!some) return undefined;
    const control = new AbortController();
    const timer = setTimeout(() => {
      loadUnsavedEmails(workspace, text, control.signal)
        .then((unsavedTemplates) =>
          call(
            Journeys.method.try,
            { workspace, text, tests, unsavedTemplates, edited: editsToRequest(emails) },
            control.signal,
          ),
        )
        .then(
          (response) => setTried({ tests, response }),
          (error: unknown) => {
            if (!control.signal.aborted) setTried({ tests, failed: toApiError(error).title });
          },
        );
    }, 300);
    return () => {
      clearTimeout(timer);
      control.abort();
    };
  }, [workspace, text, tests, emails, some]);
  return some ? tried : undefined;
}

export const countFailures = ({ steps }: TriedTest) => steps.reduce((sum, { failures }) => sum + failures.length, 0);

/** "6 tests pass" or "1 of 6 tests fails". Only tests with an `expect` are counted. */
export function TestRunTag({ tried }: { tried: TestRun | undefined }) {
  const { response, tests = "" } = tried ?? {};
  const all =
    parseJourneyTests(tests)?.filter(({ steps }) => steps.some(({ expect }) => expect !== undefined)).length ?? 0;
  if (!response || all === 0) return null;
  const wrong = response.tests.filter((test) => countFailures(test) > 0).length + response.testProblems.length;
  return wrong === 0 ? (
    <Tag tone="good" icon="check">
      {pluralise(all, "test passes", "tests pass")}
    </Tag>
  ) : (
    <Tag tone="bad" icon="cross">
      {wrong} of {pluralise(Math.max(all, wrong), "test")} {wrong === 1 ? "fails" : "fail"}
    </Tag>
  );
}
