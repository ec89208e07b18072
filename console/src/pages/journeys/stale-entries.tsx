// Counts the entries that have waited too long for a paused journey, and offers to admit them.
import { call, Journeys, type ReadState, useApiQuery } from "../../api";
import { Checkbox, Notice } from "../../components";
import { pluralise } from "../../format/numbers";

interface StaleCounts {
  stale: bigint;
  admissible: bigint;
}

async function countStaleEntries(workspace: string, journey: string, signal: AbortSignal): Promise<StaleCounts> {
  const total = { stale: 0n, admissible: 0n };
  let pageToken = "";
  do {
    const page = await call(Journeys.method.getStaleEntries, { workspace, journey, pageToken }, signal);
    total.stale += page.stale;
    total.admissible += page.admissible;
    pageToken = page.nextPageToken;
  } while (pageToken !== "");
  return total;
}

export const useStaleEntries = (workspace: string, journey: string, when: boolean) =>
  useApiQuery(["stale-entries", workspace, journey], (signal) => countStaleEntries(workspace, journey, signal), {
    every: false,
    when,
  });

interface StaleEntriesProps {
  counts: ReadState<StaleCounts>;
  admits: boolean;
  setAdmits: (admits: boolean) => void;
}

export function StaleEntries({ counts, admits, setAdmits }: StaleEntriesProps) {
  if (!counts.data) {
    return counts.error ? (
      <Notice tone="warn">
        Dates and audience changes over 24 hours old will be skipped. They couldn’t be counted.
      </Notice>
    ) : (
      <p>Checking for entries over 24 hours old…</p>
    );
  }

  const { stale, admissible } = counts.data;
  const refused = admits ? stale - admissible : stale;
  return (
    <>
      {admissible > 0n && (
        <Checkbox
          label={`Also admit ${pluralise(admissible, "customer")} who waited over 24 hours`}
          hint="Their audience membership still qualifies them. They get the journey’s messages, within its entry limits."
          checked={admits}
          onChange={({ target }) => setAdmits(target.checked)}
        />
      )}
      {refused > 0n && (
        <Notice tone="warn">
          {pluralise(refused, "customer")} won’t enter, because their date or audience change is over 24 hours old.
        </Notice>
      )}
    </>
  );
}
