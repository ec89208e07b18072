// Chooses the flow that the map shows.
import { Panel } from "../../components";
import { formatNumber } from "../../format/numbers";
import { ALL_FLOWS, type Flow } from "./flows";
import style from "./paths.module.css";
import type { ViewProps } from "./view";

interface FlowListProps extends Omit<ViewProps, "place"> {
  flows: readonly Flow[];
  current: Flow | undefined;
}

export function FlowList({ flows, current, ranked, names, change }: FlowListProps) {
  const item = (flow: string, label: string, events: number) => (
    <li key={flow}>
      <button
        type="button"
        className={style.plain}
        title={label}
        aria-pressed={flow === (current?.start ?? ALL_FLOWS)}
        onClick={() =>
          change(
            {
              flow,
              goal: undefined,
              order: undefined,
              points: undefined,
              arrows: undefined,
              at: undefined,
              next: undefined,
              path: undefined,
            },
            false,
          )
        }
      >
        <span>{label}</span> <span className={style.note}>{formatNumber(events)}</span>
      </button>
    </li>
  );
  return (
    <Panel title="Flows" beside={<span className={style.note}>Events</span>} flush>
      <ul className={style.flows}>
        {flows.map(({ start, events }) => item(start, names.title(start), events))}
        {item(ALL_FLOWS, "All flows", ranked.log.summary.events)}
      </ul>
    </Panel>
  );
}
