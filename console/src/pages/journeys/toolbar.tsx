// The view options, totals and analytics links above a journey's canvas.
import { navigate, Link, type WorkspaceRoute, type JourneyMetric } from "../../routing";
import { ChoiceGroup, Explanation, Picker } from "../../components";
import { pluralise, formatNumber, formatRate } from "../../format/numbers";
import { formatDate } from "../../format/times";
import { formatRevenue } from "../../format/money";
import type { JourneyInfo, ReportResponse } from "../../api";
import type { GetGoalResponse, SuccessRate } from "../../api/analytics/goals";
import { useCan } from "../../api/access/can";
import style from "./journeys.module.css";

const metricLabels: (readonly [JourneyMetric, string])[] = [
  ["customers", "Customers"],
  ["time", "Time"],
  ["flow", "Flow"],
];

export type JourneyRoute = Extract<WorkspaceRoute, { page: "journey" }>;

interface ToolbarProps {
  place: JourneyRoute;
  show: JourneyMetric;
  as: "drawing" | "table";
  info: JourneyInfo | undefined;
  report: ReportResponse | undefined;
  rate: SuccessRate | undefined;
  goalResults: GetGoalResponse | undefined;
}

const describeRate = ({ measure, successes, entries, mayBeLow }: SuccessRate) =>
  `${measure === "goal" ? "reached the goal" : "converted"} ${mayBeLow ? "at least " : ""}${formatRate(successes, entries)}`;

export function Toolbar({ place, show, as, info, report, rate, goalResults }: ToolbarProps) {
  const { name, version } = place;
  const seesReports = useCan("reports.read");
  const seesPaths = useCan("paths.read");
  const [newest, before] = (info?.versions ?? []).map((one) => one.version).toSorted((a, b) => b - a);
  return (
    <div className={style.bar}>
      {seesReports && (
        <ChoiceGroup
          label="Metric"
          value={show}
          options={metricLabels}
          choose={(next) => navigate({ ...place, show: next === "customers" ? undefined : next }, true)}
        />
      )}
      <ChoiceGroup
        label="View"
        value={as}
        options={[
          ["drawing", "Canvas"],
          ["table", "Table"],
        ]}
        choose={(next) => navigate({ ...place, as: next }, true)}
      />
      {info && info.versions.length > 1 && (
        <Picker
          label="Version"
          value={String(version ?? 0)}
          options={[
            { value: "0", label: "All customers, live version" },
            ...info.versions.toReversed().map((one) => ({
              value: String(one.version),
              label: `Version ${one.version}, ${formatDate(one.publishedAt)}${one.actor && `, ${one.actor}`}${one.note && `: ${one.note}`}`,
            })),
          ]}
          choose={(next) => navigate({ ...place, version: Number(next) || undefined }, true)}
        />
      )}
      {report && (
        <span>
          {formatNumber(report.started)} entered · {formatNumber(report.active)} in progress
          {version !== undefined && report.migratedIn > 0n && ` · ${formatNumber(report.migratedIn)} migrated in`}
          {version !== undefined && report.migratedOut > 0n && ` · ${formatNumber(report.migratedOut)} migrated out`}
          {rate && rate.entries > 0n && ` · ${describeRate(rate)}`}
          {goalResults && goalResults.revenue.length > 0 && ` · revenue ${formatRevenue(goalResults.revenue)}`}
          {report.missingShards.length > 0 &&
            ` · excludes ${pluralise(report.missingShards.length, "unavailable shard")}`}{" "}
          <Explanation />
        </span>
      )}
      {seesPaths && <Link to={{ page: "paths", stages: name, view: "figures" }}>Analytics</Link>}
      {seesPaths && newest !== undefined && before !== undefined && (
        <Link
          to={{
            page: "paths",
            stages: name,
            view: "compare",
            group: [JSON.stringify({ version: newest })],
            with: [JSON.stringify({ version: before })],
          }}
        >
          Compare versions
        </Link>
      )}
    </div>
  );
}
