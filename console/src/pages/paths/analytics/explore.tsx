// Explore: any metric of Path Finder's paths, as a table or as lines over time.
import { lazy, Suspense, useState } from "react";
import { pathFigures, type PathsPlace } from "../../../address";
import { useCards } from "../../../api/dashboards";
import { usePathDefinitions } from "../../../api/paths";
import { Button, Choice, Notice, Panel, Picker, type PickerOption, Shown } from "../../../components";
import shared from "../paths.module.css";
import type { ViewProps } from "../view";
import style from "./analytics.module.css";
import { CardView, ZoneNote } from "./card-view";
import { isMeasured, metricsOf, missing } from "./cards";
import { allowedAxes } from "./fields";
import { axesOf, cardOf, figureMetrics } from "./places";

const AddToDashboard = lazy(() => import("./add-to-dashboard"));

const questions: readonly (readonly [label: string, asks: Pick<PathsPlace, "rows" | "columns" | "figure">])[] = [
  ["Activity by month", { rows: "activity", columns: "month", figure: "customers" }],
  ["Step duration by month", { rows: "activity", columns: "month", figure: "wait" }],
  ["Conversion by start week", { rows: "begun_week", columns: "none", figure: "goal" }],
  ["Drop-off by month", { rows: "activity", columns: "month", figure: "ends" }],
  ["Busiest hours", { rows: "hour", columns: "weekday", figure: "times" }],
];

interface SelectProps {
  label: string;
  value: string | undefined;
  set: (value: string | undefined) => void;
  options: readonly PickerOption[];
}

const Select = ({ label, value = "", set, options }: SelectProps) => (
  <span className={style.labelled}>
    <span aria-hidden="true">{label}</span>
    <Picker label={label} value={value} options={options} choose={(next) => set(next || undefined)} />
  </span>
);

export function ExploreView({ place, ranked, names, change }: ViewProps) {
  const { workspace, figure = "customers" } = place;
  const [isAdding, setAdding] = useState(false);
  const { rows, columns, canDraw } = axesOf(place);
  const card = cardOf("Explore", place);
  const isReady = missing(card).length === 0;
  const read = useCards({ workspace, cards: [card] }, { keep: 2, when: isReady });
  const definitions = usePathDefinitions(workspace).data?.definitions ?? [];
  const defined = definitions.find(({ name }) => name === place.of)?.variables ?? [];
  const variables = defined.map((name) => ({ name, label: name }));
  const axes = allowedAxes(variables, (axis) => axis !== "version" || place.stages !== undefined).flatMap(
    ([group, allowed]) => allowed.map(([value, label]) => ({ value, label, group })),
  );
  const labels = new Map(metricsOf(card));
  const figures = pathFigures.filter(
    (one) => one === figure || defined.length > 0 || (one !== "sum" && one !== "mean"),
  );
  if (place.audience !== undefined) {
    return <Notice tone="warn">Explore cannot be limited to an audience. Choose All customers to continue.</Notice>;
  }
  if (place.config !== undefined) {
    return <Notice tone="warn">Explore cannot start from a card’s selection. Remove that filter to continue.</Notice>;
  }
  return (
    <>
      <div className={shared.buttons}>
        {questions.map(([label, asks]) => (
          <Button key={label} small onClick={() => change(asks, false)}>
            {label}
          </Button>
        ))}
      </div>
      <div className={shared.bar}>
        <span className={shared.controls}>
          <Select
            label="Metric"
            value={figure}
            set={(to) => change({ figure: pathFigures.find((one) => one === to) })}
            options={figures.map((one) => ({ value: one, label: labels.get(figureMetrics[one]) ?? one }))}
          />
          {isMeasured(card) && (
            <Select
              label="Variable"
              value={place.variable}
              set={(variable) => change({ variable })}
              options={[
                { value: "", label: "Choose a variable…" },
                ...defined.map((name) => ({ value: name, label: name })),
              ]}
            />
          )}
          {figure === "goal" && (
            <Select
              label="Goal"
              value={place.goal}
              set={(goal) => change({ goal })}
              options={[
                { value: "", label: place.stages || place.of ? "Default goal" : "Choose a goal…" },
                ...ranked.activities.map((name) => ({ value: name, label: names.title(name) })),
              ]}
            />
          )}
          <Select label="Rows" value={rows} set={(to) => change({ rows: to })} options={axes} />
          <Select
            label="Columns"
            value={columns}
            set={(to) => change({ columns: to ?? "none" })}
            options={[{ value: "", label: "None" }, ...axes]}
          />
        </span>
        <span className={shared.controls}>
          {canDraw && (
            <Choice
              label="Show as"
              value={place.as ?? "table"}
              options={[
                ["table", "Table"],
                ["drawing", "Lines"],
              ]}
              choose={(as) => change({ as })}
            />
          )}
          <Button needs="reports.write" disabled={!isReady} onClick={() => setAdding(true)}>
            Add to dashboard
          </Button>
        </span>
      </div>
      <Panel flush>
        {isReady ? (
          <Shown read={read} lines={8}>
            {({
              cards: [shown],
              result: {
                cards: [result],
              },
            }) => shown && result && <CardView bare card={shown} result={result} />}
          </Shown>
        ) : (
          <p className={style.nothing}>Choose a variable to measure.</p>
        )}
      </Panel>
      {isReady && read.data && <ZoneNote result={read.data.result} />}
      <Suspense>{isAdding && <AddToDashboard place={place} close={() => setAdding(false)} />}</Suspense>
    </>
  );
}
