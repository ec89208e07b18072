// An integration's signals and operations, by the names that a journey's code uses.
import type { EndpointOperation } from "../../../api";
import type { Integration, Preset, PresetSignal } from "../../../api/integrations/integrations";
import { type Column, Panel, Table } from "../../../components";
import { InlineCode } from "../../../components/inline-code";
import { Link } from "../../../routing";
import style from "./connection.module.css";

const signalColumns: Column<PresetSignal>[] = [
  { key: "type", title: "Signal", main: true, render: ({ type }) => <code>{type}</code> },
  { key: "title", title: "Sent when", render: ({ title }) => title },
  { key: "identifiers", title: "Identifiers", render: ({ identifiers }) => identifiers.join(", ") },
];

const operationColumns: Column<EndpointOperation>[] = [
  { key: "name", title: "Operation", main: true, render: ({ name }) => <code>{name}</code> },
  { key: "description", title: "Description", render: ({ description }) => <InlineCode>{description}</InlineCode> },
  {
    key: "inputs",
    title: "Required inputs",
    render: ({ inputs }) => inputs.flatMap(({ name, optional }) => (optional ? [] : name)).join(", "),
  },
];

export const SignalsDetails = ({ preset }: { preset: Preset }) =>
  preset.signals.length > 0 && (
    <details>
      <summary>All signals from {preset.title}</summary>
      <Table caption="Signals" columns={signalColumns} rows={preset.signals} keyOf={({ type }) => type} />
    </details>
  );

interface OperationsProps {
  integration: Integration;
  preset: Preset;
  /** The application is connected mainly for its webhooks. */
  isFolded: boolean;
}

export const OperationsPanel = ({ integration, preset, isFolded }: OperationsProps) => (
  <Panel
    title={`Calls to ${preset.title}`}
    beside={<Link to={{ page: "settings", part: "endpoints", at: integration.name }}>Limits and failed actions</Link>}
  >
    <div className={style.stack}>
      <p>
        Requests go to <code>{integration.url}</code>. In the builder, choose an operation under “Add action”.
      </p>
      {preset.operations.length > 0 && (
        <details open={!isFolded}>
          <summary>Operations</summary>
          <Table caption="Operations" columns={operationColumns} rows={preset.operations} keyOf={({ name }) => name} />
        </details>
      )}
    </div>
  </Panel>
);
