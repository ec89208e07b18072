// Imports an event log for Path Finder.
import type { WorkspaceRoute } from "../../../routing";
import { Page } from "../../../components";
import { EventImport } from "./event-import";

export default function LogImportPage({ place }: { place: Extract<WorkspaceRoute, { page: "log-import" }> }) {
  return (
    <Page title="Import an event log" named="Import an event log" beside="Analyse past events in Path Finder">
      <EventImport
        workspace={place.workspace}
        label="Event log"
        hint="A log of events or a plain list, such as orders. CSV, Excel, Parquet, JSON, XES or OCEL, optionally compressed. Up to 15 MiB and 500,000 events."
      />
    </Page>
  );
}
