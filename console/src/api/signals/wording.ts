// Loads the workspace's titles and meanings, with which pages put a journey's rules into words.
import { useMemo } from "react";
import type { Journey } from "../../document/model";
import type { Value } from "../../document/nodes";
import { withProducts } from "../../document/wording/products";
import { titledJourney } from "../../document/wording/titled-journey";
import { type Meanings, type Vocabulary, type Wording, noMeanings } from "../../document/wording/vocabulary";
import { describeNoticeSignal } from "../../format/notices";
import { useAudienceOptions } from "../audiences/audience-list";
import { call } from "../core/client";
import { useApiQuery } from "../core/read";
import { useTitlesByType } from "./signal-titles";

/** Returns a JSON string, so that unchanged meanings compare equal and the canvas does not render again. */
async function readMeanings(workspace: string, signal?: AbortSignal) {
  // Imported on demand, so that this service's code does not delay the canvas.
  const { Meanings: service } = await import("../generated/sojourn/v1/meanings_pb");
  const { kinds, events } = await call(service.method.list, { workspace }, signal);
  return JSON.stringify(withProducts({ kinds, events }));
}

/** Asks the server instead of the cache. The meanings are empty if they cannot be read. */
export const loadMeanings = (workspace: string): Promise<Meanings> =>
  readMeanings(workspace).then(
    (json) => JSON.parse(json) as Meanings,
    () => noMeanings,
  );

/** Parts that are still loading, or that the user may not read, are empty. */
export function useVocabulary(workspace: string): Vocabulary {
  const titles = useTitlesByType(workspace);
  const audiences = JSON.stringify(useAudienceOptions(workspace));
  const { data } = useApiQuery(["vocabulary", workspace], (signal) => readMeanings(workspace, signal), {
    every: 30_000,
  });
  return useMemo(
    () => ({
      ...(data === undefined ? noMeanings : (JSON.parse(data) as Meanings)),
      titles,
      audiences: new Map(JSON.parse(audiences) as [string, string][]),
      describeSignal: describeNoticeSignal,
    }),
    [data, titles, audiences],
  );
}

/** `root` is the whole journey, such as a `Journey`'s `definition`. */
export function useWording(workspace: string, root: Value | undefined): Wording {
  const vocabulary = useVocabulary(workspace);
  return useMemo(() => ({ vocabulary, root }), [vocabulary, root]);
}

/** The journey with sentences in its labels. */
export function useTitledJourney(workspace: string, journey: Journey | undefined) {
  const vocabulary = useVocabulary(workspace);
  return useMemo(() => journey && titledJourney(journey, vocabulary), [journey, vocabulary]);
}
