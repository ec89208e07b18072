// Counts the customers whom catching up would have moved, and suggests turning it on.
import { Link } from "../../routing";
import { Notice } from "../../components";
import { pluralise } from "../../format/numbers";
import { Journeys, useRead } from "../../api";

interface Props {
  workspace: string;
  journey: string;
  /** All versions are counted if this is undefined. */
  version: number | undefined;
}

export default function StrandedNotice({ workspace, journey, version }: Props) {
  // Counting reads the customers' history, so it is not polled.
  const read = useRead(Journeys.method.getStranded, { workspace, journey, version }, { every: false });
  const stranded = read.data;
  const hasStranded = stranded !== undefined && stranded.customers > 0n;
  const live = useRead(Journeys.method.get, { workspace, journey, values: true }, { when: hasStranded }).data;
  if (!hasStranded || !live) return null;

  const { customers, executions, recoverable, atLeast, examples } = stranded;
  const liveCatchesUp = "reorder_within" in (JSON.parse(live.values || "{}") as object);
  return (
    <Notice tone="warn">
      {atLeast && "At least "}
      {pluralise(customers, "customer")} would have moved on, but their signals arrived out of order.{" "}
      {liveCatchesUp ? (
        "The live version catches up on such signals."
      ) : (
        <>
          To prevent this, <Link to={{ page: "builder", name: journey }}>change the journey</Link> and choose to catch
          up under “If signals arrive out of order”.
        </>
      )}{" "}
      {recoverable > 0n &&
        "Customers who are already stuck catch up when you migrate them, if their signals are recent enough. "}
      {recoverable < executions &&
        `Move ${pluralise(executions - recoverable, "record")} manually, because the signals are over 7 days old. `}
      {examples[0] !== undefined && <Link to={{ page: "execution", id: examples[0] }}>See an example</Link>}
    </Notice>
  );
}
