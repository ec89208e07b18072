// The part of a journey's page below its canvas: other exits, versions and code.
import { Link } from "../../routing";
import type { Journey } from "../../document/model";
import { buttonClass, EmptyState, Panel, useDeveloperMode } from "../../components";
import { pluralise, formatNumber } from "../../format/numbers";
import { humaniseId } from "../../format/states";
import { toStatusKeyword } from "../../api";
import type { GetJourneyResponse, ReportResponse } from "../../api/generated/sojourn/v1/journeys_pb";
import { stageTitle } from "../../api/journeys/journey";
import style from "./journeys.module.css";
import VersionsPanel from "./versions";

// They are shown higher on the page, but downloaded with the rest.
export { default as ExperimentPanels } from "./experiments";

interface JourneyDetailsProps {
  workspace: string;
  title: string;
  source: GetJourneyResponse;
  /** Missing if the version cannot be drawn. */
  journey: Journey | undefined;
  report: ReportResponse | undefined;
}

export default function JourneyDetails({
  workspace,
  title,
  source: { journey: info, text },
  journey,
  report,
}: JourneyDetailsProps) {
  const isDeveloper = useDeveloperMode();
  const ends = new Set(journey?.stages.filter((one) => one.end !== undefined).map((one) => one.name));
  const elsewhere = (report?.outcomes ?? []).filter(({ stage }) => !ends.has(stage));
  return (
    <>
      {elsewhere.length > 0 && (
        <Panel title="Exited from other stages">
          <ul className={style.ends}>
            {elsewhere.map(({ outcome, stage, status, count }) => (
              <li key={`${outcome} ${stage} ${status}`}>
                <b>{formatNumber(count)}</b> {humaniseId(outcome || toStatusKeyword(status))}{" "}
                <small>in {stageTitle(journey, stage)}</small>
              </li>
            ))}
          </ul>
        </Panel>
      )}
      {report && report.started + report.migratedIn === 0n && journey && (
        <Panel>
          <EmptyState
            title="No customers have entered yet"
            action={
              <Link to={{ page: "signals", type: journey.entry[0]?.signals[0] }} className={buttonClass()}>
                Add a test customer
              </Link>
            }
          />
        </Panel>
      )}
      {info && info.versions.length > 1 && <VersionsPanel workspace={workspace} title={title} journey={info} />}
      {journey && isDeveloper && (
        <details>
          <summary>Code, {pluralise(text.trimEnd().split("\n").length, "line")}</summary>
          <Panel flush>
            <pre className={style.text}>{text}</pre>
          </Panel>
        </details>
      )}
    </>
  );
}
