// The display names that a workspace has given to its signal types.
import { Signals } from "./generated/sojourn/v1/signals_pb";
import { useRead } from "./read";

export function useSignalTitles(workspace: string) {
  const titles = useRead(Signals.method.listTitles, { workspace }, { every: 60_000 }).data?.titles ?? [];
  const byType = new Map(titles.map(({ type, title }) => [type, title]));
  return {
    /** A type without a title stays as it is. */
    of: (type: string) => byType.get(type) ?? type,
    /** Replaces the dotted types in a sentence with their titles, in quotation marks. */
    within: (text: string) =>
      text.replace(/[\w-]+(?:\.[\w-]+)+/g, (type) => (byType.has(type) ? `“${byType.get(type)}”` : type)),
  };
}
