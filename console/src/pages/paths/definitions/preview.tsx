// Applies the definition being edited to the recorded signals.
import { useDebounced } from "../../../api";
import type { Reports, Variant } from "../../../api/path-reports";
import { usePathReports } from "../../../api/analytics/paths";
import { type Column, EmptyState, Notice, Panel, MutedText, ReadResult, Table } from "../../../components";
import { pluralise, formatNumber } from "../../../format/numbers";
import { activityNames, describePathCount, formatShare } from "../names";
import { PathStep, PathSteps } from "../steps";
import style from "./definitions.module.css";
import type { Definition } from "./model";

const previewReports = ["totals", "activities", "variants"] as const;
const PREVIEW_DELAY_MS = 500;

function PreviewResult({
  totals,
  activities,
  variants,
  stages,
}: Pick<Reports, (typeof previewReports)[number]> & { stages: string[] }) {
  if (totals.cases === 0) {
    return (
      <EmptyState title="No recorded signals match">
        Signals that no journey or definition uses yet are recorded once you publish.
      </EmptyState>
    );
  }
  const counts = new Map(Object.entries(activities));
  // Stages that no path reaches are listed too, because that is usually a mistake.
  const steps = [...new Set([...stages, ...counts.keys()])];
  const names = activityNames(steps);
  const share = (count: number) => `${formatNumber(count)} (${formatShare(count, totals.cases)})`;
  const stepColumns: Column<string>[] = [
    { key: "step", title: "Step", main: true, render: (name) => <PathStep name={name} names={names} /> },
    { key: "paths", title: "Paths", number: true, render: (name) => share(counts.get(name)?.cases ?? 0) },
  ];
  const pathColumns: Column<Variant>[] = [
    {
      key: "path",
      title: "Most frequent paths",
      main: true,
      render: ({ path }) => <PathSteps path={path} names={names} />,
    },
    { key: "paths", title: "Paths", number: true, render: ({ count }) => share(count) },
  ];
  return (
    <div className={style.fields}>
      <p role="status">
        {describePathCount(totals)} · {pluralise(totals.events, "event")}
        {totals.converted !== undefined && ` · ${formatShare(totals.converted, totals.cases)} converted`}
      </p>
      <Table caption="Steps" columns={stepColumns} rows={steps} keyOf={(name) => name} />
      <Table
        caption="Most frequent paths"
        columns={pathColumns}
        rows={variants.top}
        keyOf={({ path }) => path.join("\n")}
      />
    </div>
  );
}

interface Props {
  workspace: string;
  text: string;
  /** Missing if the form cannot read the text. */
  definition: Definition | undefined;
}

export function DefinitionPreview({ workspace, text, definition }: Props) {
  const settled = useDebounced(text, PREVIEW_DELAY_MS);
  const isBlank = text.trim() === "" || (definition?.stages.length === 0 && definition.touchpoints.length === 0);
  const options = { keep: 2, when: !isBlank && settled === text };
  const read = usePathReports({ workspace, text: settled }, previewReports, { variants_top: 5 }, options);
  const problem = read.error?.fields[0]?.description;
  const stages = definition?.stages.map(({ name }) => name) ?? [];
  return (
    <Panel title="Preview" beside={<MutedText>From recorded signals</MutedText>}>
      {isBlank ? (
        <EmptyState title="Nothing to preview yet">
          Add a stage or a touchpoint to see the paths that it produces.
        </EmptyState>
      ) : problem === undefined ? (
        <ReadResult read={read}>{(data) => <PreviewResult {...data.reports} stages={stages} />}</ReadResult>
      ) : (
        <Notice tone="warn">
          <b>The definition is not valid yet</b>
          <p className={style.problem}>{problem}</p>
        </Notice>
      )}
    </Panel>
  );
}
