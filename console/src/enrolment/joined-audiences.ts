// The audiences whose new members start a journey. Publishing does not enter those who are members already.
import { useAudiences } from "../api/audiences/audience-list";
import type { Value } from "../document/nodes";
import { itemPaths, toStringList, valueAt } from "../document/values";
import { useRoute } from "../routing";

export const listJoinedAudiences = (root: Value | undefined) =>
  itemPaths(root, ["entry"]).flatMap((entry) => toStringList(valueAt(root, [...entry, "joins"])));

/** Only those that have members. */
export function useJoinedAudiences(root: Value | undefined) {
  const joined = listJoinedAudiences(root);
  const audiences = useAudiences(useRoute().workspace).data?.audiences ?? [];
  return audiences.filter(({ name, members }) => joined.includes(name) && members > 0n);
}
