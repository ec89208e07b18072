// Loads and parses published journey versions. A version never changes, so it is fetched once.
import { useQueries } from "@tanstack/react-query";
import { useMemo } from "react";
import type { Journey, Stage } from "../../document/model";
import { humaniseId } from "../../format/states";
import { call } from "../core/client";
import { Journeys } from "../generated/sojourn/v1/journeys_pb";

export interface JourneyVersionRef {
  name: string;
  version: number;
}

const versionKey = ({ name, version }: JourneyVersionRef) => `${name} ${version}`;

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
  return (version) => found.get(versionKey(version));
}

export const findStage = (journey: Journey | undefined, name: string): Stage | undefined =>
  journey?.stages.find((stage) => stage.name === name);

export const stageTitle = (journey: Journey | undefined, name: string): string =>
  findStage(journey, name)?.title ?? humaniseId(name);

/** Looks up the titles of stages in several versions of one journey. */
export function useStageTitles(workspace: string, name: string, versions: readonly (number | undefined)[]) {
  const find = useJourneys(
    workspace,
    versions.flatMap((version) => (version === undefined ? [] : [{ name, version }])),
  );
  return (stage: string, version: number) => stageTitle(find({ name, version }), stage);
}
