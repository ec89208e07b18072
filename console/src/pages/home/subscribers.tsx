// The subscribers who were gained and lost in Home's period.
import type { ReadState } from "../../api/core/read";
import type { GetSubscribersResponse } from "../../api/generated/sojourn/v1/results_pb";
import { RelativeChange } from "../../components/change";
import { formatNumber, formatPercent } from "../../format/numbers";
import { HeadlineMetric } from "./counts";
import type { PeriodWords } from "./period";

/** Whether the workspace keeps a list at all. */
export const hasSubscribers = (counts: GetSubscribersResponse | undefined) =>
  counts !== undefined && (counts.subscribers > 0n || counts.periods.some(({ gained, lost }) => gained + lost > 0n));

function describeWait({ data, error }: ReadState<GetSubscribersResponse>) {
  if (!data?.progress) return error && "Could not be counted";
  return data.progress.awaitsUpgrade
    ? "Counted after the upgrade"
    : `Counting: ${formatPercent(data.progress.share, 1)}`;
}

/** The response's periods are the shown one and the one before. */
export function SubscriberMetrics({ read, words }: { read: ReadState<GetSubscribersResponse>; words: PeriodWords }) {
  const [now, before] = read.data?.periods ?? [];
  const { subscribers = 0n, missingShards = [] } = read.data ?? {};
  const format = (count: bigint) => `${formatNumber(count)}${missingShards.length > 0 ? "+" : ""}`;

  return (["gained", "lost"] as const).map((measure) => (
    <HeadlineMetric key={measure} title={`Subscribers ${measure}`} value={now ? format(now[measure]) : "…"}>
      {now && before ? (
        <>
          <RelativeChange now={now[measure]} before={before[measure]} neutral={measure === "lost"} />
          vs {format(before[measure])} {words.before}
          {measure === "gained" && <div>{format(subscribers)} in all now</div>}
        </>
      ) : (
        describeWait(read)
      )}
    </HeadlineMetric>
  ));
}
