import { useMemo } from "react";
import { useTitles } from "../../api/titles";
import { type Names, namesOf } from "./names";
import type { ViewProps } from "./view";

/** Labels for the activities of a report. The stages of a journey go by their titles. */
export function useNames(
  { workspace, stages }: ViewProps["place"],
  activities: readonly string[],
  severalPaths = false,
): Names {
  const titles = useTitles(workspace, stages === undefined ? [] : [stages]);
  // Serialised, so that the map is laid out again only when a label changes.
  const key = JSON.stringify(
    activities.map((name) => [name, stages === undefined ? name : titles.stage(stages, name)]),
  );
  return useMemo(() => {
    const labels = new Map(JSON.parse(key) as [string, string][]);
    return namesOf([...labels.keys()], stages === undefined ? undefined : labels, severalPaths);
  }, [key, stages, severalPaths]);
}
