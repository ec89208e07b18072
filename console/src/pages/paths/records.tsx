// The paths behind a number on Home or in Analytics, as a list in Activity.
import { useMemo } from "react";
import { navigate, Link, type PathsRoute, type WorkspaceRoute } from "../../routing";
import { usePathReports } from "../../api/analytics/paths";
import { buttonClass, Explanation, Page } from "../../components";
import { ExportLink, RecordTabs } from "../../components/record-tabs";
import { PathConditions, PropertyRows } from "./conditions";
import { CustomersView } from "./customers";
import style from "./paths.module.css";
import { SourcePicker } from "./source";
import { useActivityNames } from "./use-names";

export default function PathRecordsPage({ place: route }: { place: Extract<WorkspaceRoute, { page: "records" }> }) {
  const place = { ...route, page: "paths" } as const;
  const found = usePathReports(place, ["activities"], {}, { keep: 2 }).data?.reports.activities;
  const activities = useMemo(() => {
    const all = Object.entries(found ?? {}).toSorted(([, a], [, b]) => b.cases - a.cases);
    return all.map(([name]) => name);
  }, [found]);
  const names = useActivityNames(place, activities);
  const change = (next: Partial<PathsRoute>, replace = true) =>
    navigate({ ...route, ...next, page: "records" }, replace);
  return (
    <Page
      title="Activity"
      named="Activity"
      beside={<Explanation />}
      actions={
        <>
          <Link to={{ ...place, all: undefined }} className={buttonClass()}>
            Open in Path Finder
          </Link>
          <ExportLink journey={route.stages ?? route.model} />
        </>
      }
    >
      <RecordTabs current="records" />
      <div className={style.controls}>
        <SourcePicker place={route} />
        <PathConditions place={place} names={names} change={change} activities={activities} />
      </div>
      <PropertyRows place={place} change={change} />
      <CustomersView place={place} names={names} change={change} />
    </Page>
  );
}
