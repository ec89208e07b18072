// Entries, exits and conversions in each of the last weeks, across all journeys.
import { Panel } from "../../components";
import { LineChart } from "../../components/chart/lines";
import { formatNumber } from "../../format/numbers";
import { formatDate } from "../../format/times";
import type { CountByWeekResponse } from "../../api/generated/sojourn/v1/weeks_pb";
import { linkedPeriodCount } from "./week";

const trendMeasures = [
  ["entered", "Entered"],
  ["exited", "Exited"],
  ["converted", "Converted"],
] as const;

export default function WeeklyTrend({ all }: { all: CountByWeekResponse }) {
  const { weeks } = all;
  // A partial count would be drawn as a dip.
  if (all.atLeast || all.missingShards.length > 0) return null;
  if (weeks.filter(({ total }) => total?.entered).length < 2) return null;
  const counts = trendMeasures.map(([measure]) => weeks.map((week) => linkedPeriodCount(all, week, measure)));
  return (
    <Panel title="Entries, exits and conversions per week" flush>
      <LineChart
        label={`Entries, exits and conversions in each of the last ${weeks.length} weeks, by the Monday that starts it`}
        places={weeks.map(({ from }) => formatDate(from))}
        series={trendMeasures.map(([, name], at) => ({
          name,
          values: counts[at]?.map(({ value }) => Number(value)) ?? [],
        }))}
        words={formatNumber}
        href={(series, at) => counts[series]?.[at]?.to}
        partial={weeks.length - 1}
      />
    </Panel>
  );
}
