// A workspace's audiences. Pages that only offer them as choices don't wait for this service's code.
import { useMemo } from "react";
import { humaniseId } from "../../format/states";
import { call } from "../core/client";
import { useApiQuery } from "../core/read";

export const audienceTitle = ({ name, title }: { name: string; title: string }) => title || humaniseId(name);

export const useAudiences = (workspace: string, every = 30_000) =>
  useApiQuery(
    ["audiences", workspace],
    async (signal) => call((await import("./audiences")).Audiences.method.list, { workspace }, signal),
    { every },
  );

/** The name and title of each audience. */
export function useAudienceOptions(workspace: string): (readonly [name: string, title: string])[] {
  const audiences = useAudiences(workspace).data?.audiences;
  return useMemo(() => (audiences ?? []).map((one) => [one.name, audienceTitle(one)] as const), [audiences]);
}

/** Looks up an audience's title by its name. */
export function useAudienceTitles(workspace: string): (name: string) => string {
  const titles = new Map(useAudienceOptions(workspace));
  return (name) => titles.get(name) ?? humaniseId(name);
}
