// Flags open tasks whose customer has moved on, or whose result a newer action has replaced.
import { Tag } from "../../components";
import type { Task } from "../../api/executions/tasks";

export function StaleTag({ task: { staleReason, outdated } }: { task: Task }) {
  if (staleReason === "" && !outdated) return null;
  return (
    <Tag tone="warn" icon="flag">
      {outdated
        ? `Outdated: ${staleReason || "a newer action has replaced it"}`
        : staleReason.charAt(0).toUpperCase() + staleReason.slice(1)}
    </Tag>
  );
}
