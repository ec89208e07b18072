// Loads and parses published journey versions. A version never changes, so it is fetched once.
import { useQueries } from "@tanstack/react-query";
import { useMemo } from "react";
import type { Journey, Stage } from "../../document/model";
import { isPlaceholderTitle } from "../../document/placeholder-titles";
import { humaniseId } from "../../format/states";
import { call } from "../core/client";
import { useApiQuery } from "../core/read";
import { Journeys } from "../generated/sojourn/v1/journeys_pb";

export interface JourneyVersionRef {
  name: string;
  version: number;
}

const versionKey = ({ name, version }: JourneyVersionRef) => `${name} ${version}`;

/** Returns a function that names a journey's stages as its canvas does. It gives one result for each journey. */
async function loadStageNamer(workspace: string, signal: AbortSignal) {
  const [{ loadVocabulary }, { withStageNames }] = await Promise.all([
    import("../signals/wording"),
    import("../../document/steps/names"),
  ]);
  const vocabulary = await loadVocabulary(workspace, signal);
  const results = new WeakMap<Journey, Journey>();
  const name = (journey: Journey) => {
    const named = results.get(journey) ?? withStageNames(journey, vocabulary);
    results.set(journey, named);
    return named;
  };
  return { name };
}

/** Loads up to 50 versions and returns a lookup, which yields undefined until a version has loaded. */
export function useJourneys(
  workspace: string,
  versions: readonly JourneyVersionRef[],
): (wanted: JourneyVersionRef) => Journey | undefined {
  const wanted = useMemo(() => {
    const all = new Map(versions.filter(({ name }) => name !== "").map((version) => [versionKey(version), version]));
    return [...all.values()].slice(0, 50);
  }, [versions]);
  const answers = useQueries({
    queries: wanted.map(({ name, version }) => ({
      queryKey: ["journey text", workspace, name, version],
      queryFn: async ({ signal }: { signal: AbortSignal }) => {
        // The model and its sentences are imported on demand, so that they are not part of the first download.
        const [{ values }, { journeyFromJson }] = await Promise.all([
          call(Journeys.method.get, { workspace, journey: name, version, values: true }, signal),
          import("../../document/model"),
        ]);
        return journeyFromJson(values) ?? null;
      },
      staleTime: Number.POSITIVE_INFINITY,
      refetchInterval: false as const,
    })),
  });
  const found = new Map(wanted.map((version, at) => [versionKey(version), answers[at]?.data ?? undefined]));

  const needsNames = answers.some(({ data }) => data?.stages.some(({ title }) => isPlaceholderTitle(title)));
  const namer = useApiQuery(["stage names", workspace], (signal) => loadStageNamer(workspace, signal), {
    when: needsNames,
    every: 60_000,
  }).data;
  return (version) => {
    const journey = found.get(versionKey(version));
    return journey && namer ? namer.name(journey) : journey;
  };
}

export const findStage = (journey: Journey | undefined, name: string): Stage | undefined =>
  journey?.stages.find((stage) => stage.name === name);

export const stageTitle = (journey: Journey | undefined, name: string): string =>
  findStage(journey, name)?.title ?? humaniseId(name);

/** Returns a lookup from stage ID to title. */
export const stageTitleLookup = (journey: Journey | undefined) => (name: string) => stageTitle(journey, name);

/** Looks up the titles of stages in several versions of one journey. */
export function useStageTitles(workspace: string, name: string, versions: readonly (number | undefined)[]) {
  const find = useJourneys(
    workspace,
    versions.flatMap((version) => (version === undefined ? [] : [{ name, version }])),
  );
  return (stage: string, version: number) => stageTitle(find({ name, version }), stage);
}
