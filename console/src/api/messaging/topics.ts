// The topics that a workspace's contact policy defines.
import { useMemo } from "react";
import { parseDocument } from "yaml";
import { useRead } from "..";
import { Templates } from "./templates";

export const useContactPolicy = (workspace: string) =>
  useRead(Templates.method.getContactPolicy, { workspace }, { every: 30_000 });

/** The ID and title of each topic. */
export function useTopics(workspace: string): (readonly [string, string])[] {
  const text = useContactPolicy(workspace).data?.policy?.text ?? "";
  return useMemo(() => {
    const policy = parseDocument(text).toJS() as { topics?: { topic: string; title?: string }[] } | null;
    return (policy?.topics ?? []).map(({ topic, title }) => [String(topic), String(title || topic)] as const);
  }, [text]);
}
