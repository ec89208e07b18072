// The view options and analytics links above a journey's canvas.
import { navigate, Link, type WorkspaceRoute, type JourneyMetric, type JourneyView } from "../../routing";
import { ChoiceGroup, Picker, useDeveloperMode } from "../../components";
import { formatDate } from "../../format/times";
import type { JourneyInfo } from "../../api";
import { useCan } from "../../api/access/can";
import style from "./journeys.module.css";

const metricLabels: (readonly [JourneyMetric, string])[] = [
  ["customers", "Customers"],
  ["time", "Time"],
  ["flow", "Flow"],
];

const viewLabels: (readonly [JourneyView, string])[] = [
  ["steps", "Steps"],
  ["drawing", "Stages"],
  ["table", "Table"],
];

export type JourneyRoute = Extract<WorkspaceRoute, { page: "journey" }>;

interface ToolbarProps {
  place: JourneyRoute;
  show: JourneyMetric;
  as: JourneyView;
  info: JourneyInfo | undefined;
  /** Whether the journey can be drawn as steps. */
  hasSteps: boolean;
}

export function Toolbar({ place, show, as, info, hasSteps }: ToolbarProps) {
  const { name, version } = place;
  const seesReports = useCan("reports.read");
  const seesPaths = useCan("paths.read");
  const offersStages = useDeveloperMode() || !hasSteps || as === "drawing";
  const [newest, before] = (info?.versions ?? []).map((one) => one.version).toSorted((a, b) => b - a);
  return (
    <div className={style.bar}>
      <ChoiceGroup
        label="View"
        value={as}
        options={viewLabels.filter(([view]) => view !== "drawing" || offersStages)}
        choose={(next) => navigate({ ...place, as: next }, true)}
      />
      {seesReports && as !== "steps" && (
        <ChoiceGroup
          label="Metric"
          value={show}
          options={metricLabels}
          choose={(next) => navigate({ ...place, show: next === "customers" ? undefined : next }, true)}
        />
      )}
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
