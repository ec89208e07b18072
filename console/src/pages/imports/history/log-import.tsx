// Imports an event log for Path Finder.
import type { WorkspaceRoute } from "../../../routing";
import { Page } from "../../../components";
import { EventImport } from "./event-import";

export default function LogImportPage({ place }: { place: Extract<WorkspaceRoute, { page: "log-import" }> }) {
  return (
    <Page title="Import an event log" named="Import an event log" beside="Analyse past events in Path Finder">
      <EventImport
        place={place}
        label="Event log"
        hint="A log of events or a plain list, such as orders. CSV, Excel, Parquet, JSON, XES or OCEL, optionally compressed."
      />
    </Page>
  );
}
