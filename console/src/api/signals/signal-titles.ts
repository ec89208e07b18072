// The display names of signal types: those that the workspace has given them, or else their presets'.
import { useMemo } from "react";
import { withSignalTitles } from "../../document/signal-titles";
import { call } from "../core/client";
import { useApiQuery } from "../core/read";

/** A title that several connected applications use names its own. Someone who may not see integrations gets none. */
async function readPresetTitles(workspace: string, signal: AbortSignal) {
  const { Integrations } = await import("../generated/sojourn/v1/integrations_pb");
  const list = await call(Integrations.method.list, { workspace }, signal).catch(() => undefined);
  const signals = (list?.integrations ?? []).flatMap(({ preset }) =>
    (preset?.signals ?? []).map(({ type, title }) => ({ type, title, application: preset?.title })),
  );
  return signals
    .filter(({ title }) => title !== "")
    .map(({ type, title, application }) => {
      const isShared = signals.some((other) => other.title === title && other.application !== application);
      return [type, isShared ? `${title} in ${application}` : title];
    });
}

/** Returns a JSON string, so that unchanged titles compare equal and the canvas does not render again. */
export async function readTitles(workspace: string, signal: AbortSignal) {
  // Imported on demand, so that this service's code does not delay the canvas.
  const { Signals } = await import("../generated/sojourn/v1/signals_pb");
  const [{ titles }, ofPresets] = await Promise.all([
    call(Signals.method.listTitles, { workspace }, signal),
    readPresetTitles(workspace, signal),
  ]);
  return JSON.stringify([...ofPresets, ...titles.map(({ type, title }) => [type, title])]);
}

export function useTitlesByType(workspace: string) {
  const { data = "[]" } = useApiQuery(["signal titles", workspace], (signal) => readTitles(workspace, signal), {
    every: 60_000,
  });
  return useMemo(() => new Map(JSON.parse(data) as [string, string][]), [data]);
}

export function useSignalTitles(workspace: string) {
  const byType = useTitlesByType(workspace);
  return useMemo(
    () => ({
      /** A type without a title stays as it is. */
      of: (type: string) => byType.get(type) ?? type,
      /** The type that has this title, in any letter case. */
      typeOf: (title: string) => [...byType].find(([, one]) => one.toLowerCase() === title.toLowerCase())?.[0],
      /** Replaces the dotted types in a sentence with their titles, in quotation marks. */
      within: (text: string) => withSignalTitles(text, byType),
    }),
    [byType],
  );
}
