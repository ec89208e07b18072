// What pages call a broadcast: its title, or else its name in words.
import { useQuery } from "@tanstack/react-query";
import { broadcastNameInWords } from "../../format/states";
import { call } from "../core/client";
import { queryClient } from "../core/read";

export type BroadcastTitleLookup = (name: string) => string;

/** For a broadcast or draft that has been read with its content. */
export const broadcastTitleOf = ({ name, content }: { name: string; content?: { title: string } }) =>
  content?.title || broadcastNameInWords(name);

/** By name, for every broadcast and draft. A broadcast without a title has an empty one. */
async function readBroadcastTitles(workspace: string): Promise<Map<string, string>> {
  const { Audiences } = await import("./audiences");
  const { titles } = await call(Audiences.method.listBroadcastTitles, { workspace });
  return new Map(Object.entries(titles));
}

/** Most pages rarely mention a broadcast, so the titles are loaded only once one is looked up. */
export function useBroadcastTitles(workspace: string): BroadcastTitleLookup {
  const query = {
    queryKey: ["broadcast titles", workspace],
    queryFn: () => readBroadcastTitles(workspace).catch(() => new Map<string, string>()),
    staleTime: 30_000,
  };
  const titles = useQuery({
    ...query,
    enabled: (known) => known.state.data !== undefined,
    refetchInterval: false,
  }).data;
  return (name) => {
    if (!titles) void queryClient.prefetchQuery(query);
    return titles?.get(name) || broadcastNameInWords(name);
  };
}
