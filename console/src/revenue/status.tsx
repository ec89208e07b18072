// Says why results are missing or incomplete.
import type { GetResultsResponse } from "../api/analytics/results";
import { Notice } from "../components/notice";
import { formatPercent, pluralise } from "../format/numbers";
import { Link } from "../routing";
import style from "./revenue.module.css";

type ResultsState = Pick<GetResultsResponse, "progress" | "missingShards">;

export function ResultsStatus({ results }: { results: ResultsState | undefined }) {
  const { progress, missingShards = [] } = results ?? {};
  if (progress?.awaitsUpgrade) {
    return (
      <p className={style.progress} role="status">
        <span>
          Revenue and goals are counted once the <Link to={{ page: "cluster" }}>cluster’s upgrade</Link> is finished.
        </span>
      </p>
    );
  }
  if (progress) {
    return (
      <p className={style.progress}>
        <progress aria-label="Counting revenue and goals" value={progress.share} />
        <span>Counting revenue and goals: {formatPercent(progress.share, 1)}</span>
      </p>
    );
  }

  if (missingShards.length === 0) return null;
  return (
    <Notice tone="warn">The revenue is incomplete: {pluralise(missingShards.length, "shard")} unavailable.</Notice>
  );
}
