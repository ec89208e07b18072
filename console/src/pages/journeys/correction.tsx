// The faults in a live journey's own rules, or in the ready journey that it was copied from, and their correction.
import { useRef } from "react";
import { type JourneyInfo, Journeys, call, callWrite, refreshAll } from "../../api";
import { useCanMigrate } from "../../api/journeys/migrations";
import { startBatch } from "../../api/executions/batches";
import type { ReadyCorrection } from "../../api/journeys/ready";
import { Button, ErrorBox, Notice, useWrite } from "../../components";
import { newIdempotencyId } from "../../format/ids";
import { currentUserName } from "../../format/me";
import style from "./correction.module.css";

const REASON = "Corrected version";

interface Props {
  workspace: string;
  journey: JourneyInfo;
  correction: ReadyCorrection;
}

function CorrectionOffer({ workspace, journey, correction }: Props) {
  const { text, version, faults } = correction;
  const migrates = useCanMigrate();
  // A second attempt continues where the first one failed.
  const attempt = useRef({ id: newIdempotencyId(), published: 0 });

  const correct = useWrite(async () => {
    const actor = currentUserName();
    const live = { workspace, journey: journey.name, version };
    const tests = correction.tests || (await call(Journeys.method.get, live)).tests;
    const request = { workspace, text, tests, actor, note: REASON, expectedLive: version };
    attempt.current.published ||= (await callWrite(Journeys.method.publish, request)).version;

    const { id, published } = attempt.current;
    if (migrates) {
      const operation = { case: "migrate", value: { fromVersion: version, toVersion: published } } as const;
      const filter = { journeys: [journey.name] };
      await startBatch({ workspace, id, actor, reason: REASON, operation: { operation }, filter });
    }
    await refreshAll();
  });

  return (
    <>
      <Notice tone="warn">
        This journey has a corrected version, which fixes the following.
        <ul className={style.faults}>
          {faults.map(({ problem }) => (
            <li key={problem}>{problem}</li>
          ))}
        </ul>
        Its emails stay as they are. Customers in progress {migrates ? "move to it too" : "stay on this version"}.{" "}
        <Button small needs="journeys.publish" disabled={correct.busy} onClick={() => void correct.run()}>
          Use the corrected version
        </Button>
      </Notice>
      {correct.error && <ErrorBox error={correct.error} />}
    </>
  );
}

const CorrectionSteps = ({ faults, own }: Pick<ReadyCorrection, "faults" | "own">) => (
  <Notice tone="warn">
    {own
      ? "This journey may not do what you meant. Make these changes,"
      : "The ready journey has been corrected since this copy was created. This copy has been edited, so make these changes in its code,"}{" "}
    publish it, and migrate the customers in progress.
    <ul className={style.faults}>
      {faults.map(({ problem, remedy, example }) => (
        <li key={problem}>
          <details>
            <summary>{problem}</summary>
            <p>{remedy}</p>
            {example !== "" && <pre>{example}</pre>}
          </details>
        </li>
      ))}
    </ul>
  </Notice>
);

export default function CorrectionNotice({ workspace, journey, correction }: Props) {
  if (correction.edited) return <CorrectionSteps faults={correction.faults} own={correction.own} />;
  return <CorrectionOffer workspace={workspace} journey={journey} correction={correction} />;
}
