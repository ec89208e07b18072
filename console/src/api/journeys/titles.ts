// Display names of journeys, stages and broadcasts, for pages that only have their IDs.
import { useMemo } from "react";
import { isPlaceholderTitle } from "../../document/placeholder-titles";
import { humaniseId, journeyTitle } from "../../format/states";
import { type BroadcastTitleLookup, useBroadcastTitles } from "../audiences/broadcast-titles";
import { Journeys } from "../generated/sojourn/v1/journeys_pb";
import { stageTitle, useJourneys } from "./journey";
import { useRead } from "../core/read";

export interface TitleLookup {
  journey: (journey: string) => string;
  broadcast: BroadcastTitleLookup;
  /** As in the live version. */
  stage: (journey: string, stage: string) => string;
}

/** Stage titles are loaded only for the journeys in `withStages`. */
export function useTitleLookup(workspace: string, withStages: readonly string[] = []): TitleLookup {
  const journeys = useRead(Journeys.method.list, { workspace }, { every: 60_000 }).data?.journeys;
  const wanted = [...new Set(withStages)].join(" ");
  const versions = useMemo(
    () =>
      (journeys ?? [])
        .filter(({ name }) => wanted.split(" ").includes(name))
        .map(({ name, liveVersion }) => ({ name, version: liveVersion })),
    [journeys, wanted],
  );
  const definitionOf = useJourneys(workspace, versions);
  const broadcast = useBroadcastTitles(workspace);
  return {
    broadcast,
    journey: (name) => {
      const journey = journeys?.find((one) => one.name === name);
      return journeyTitle(journey ?? { name }, broadcast);
    },
    stage: (journey, stage) => {
      const version = versions.find(({ name }) => name === journey);
      return stageTitle(version && definitionOf(version), stage);
    },
  };
}

/** For stages that the server has reported with their titles. The journey is loaded only if one is a placeholder. */
export function useReportedStageTitles(
  workspace: string,
  journey: string,
  stages: readonly { stage: string; title: string }[],
): (stage: string) => string {
  const reported = (name: string) => {
    const title = stages.find(({ stage }) => stage === name)?.title;
    return title && title !== name ? title : humaniseId(name);
  };
  const needsJourney = stages.some(({ stage }) => isPlaceholderTitle(reported(stage)));
  const titles = useTitleLookup(workspace, needsJourney ? [journey] : []);
  return (stage) => (isPlaceholderTitle(reported(stage)) ? titles.stage(journey, stage) : reported(stage));
}
