// The view options, totals and analytics links above a journey's canvas.
import { go, Link, type WorkspaceRoute, type Show } from "../../routing";
import { Choice, Explanation, Picker } from "../../components";
import { many, number } from "../../format/numbers";
import { date } from "../../format/times";
import { convertedOf, type JourneyInfo, ratedOf, type ReportResponse } from "../../api";
import { useCan } from "../../api/access/can";
import style from "./journeys.module.css";

const showWords: (readonly [Show, string])[] = [
  ["customers", "Customers"],
  ["time", "Time"],
  ["flow", "Flow"],
];

export type JourneyPlace = Extract<WorkspaceRoute, { page: "journey" }>;

interface ToolbarProps {
  place: JourneyPlace;
  show: Show;
  as: "drawing" | "table";
  info: JourneyInfo | undefined;
  report: ReportResponse | undefined;
}

export function Toolbar({ place, show, as, info, report }: ToolbarProps) {
  const { name, version } = place;
  const seesReports = useCan("reports.read");
  const seesPaths = useCan("paths.read");
  const [newest, before] = (info?.versions ?? []).map((one) => one.version).toSorted((a, b) => b - a);
  return (
    <div className={style.bar}>
      {seesReports && (
        <Choice
          label="Metric"
          value={show}
          options={showWords}
          choose={(next) => go({ ...place, show: next === "customers" ? undefined : next }, true)}
        />
      )}
      <Choice
        label="View"
        value={as}
        options={[
          ["drawing", "Canvas"],
          ["table", "Table"],
        ]}
        choose={(next) => go({ ...place, as: next }, true)}
      />
      {info && info.versions.length > 1 && (
        <Picker
          label="Version"
          value={String(version ?? 0)}
          options={[
            { value: "0", label: "All customers, live version" },
            ...info.versions.toReversed().map((one) => ({
              value: String(one.version),
              label: `Version ${one.version}, ${date(one.publishedAt)}${one.actor && `, ${one.actor}`}${one.note && `: ${one.note}`}`,
            })),
          ]}
          choose={(next) => go({ ...place, version: Number(next) || undefined }, true)}
        />
      )}
      {report && (
        <span>
          {number(report.started)} entered · {number(report.active)} in progress
          {version !== undefined && report.migratedIn > 0n && ` · ${number(report.migratedIn)} migrated in`}
          {version !== undefined && report.migratedOut > 0n && ` · ${number(report.migratedOut)} migrated out`}
          {ratedOf(report) > 0n && ` · converted ${convertedOf(report)}`}
          {report.missingShards.length > 0 &&
            ` · excludes ${many(report.missingShards.length, "unavailable shard")}`}{" "}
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
