// Alerts about live journeys, and the pages that show what each is about.
import type { Route } from "../address";
import { type Alert, AlertKind, Alerts } from "./generated/sojourn/v1/alerts_pb";
import { useRead } from "./read";

export * from "./generated/sojourn/v1/alerts_pb";

export const useFiringAlerts = (workspace: string) => useRead(Alerts.method.list, { workspace });

/** Where to look into an alert. */
export function placeOf({ kind, subject }: Alert): Route {
  const [group = "", name = ""] = subject.split("/");
  switch (kind) {
    case AlertKind.STALLED:
      return { page: "executions", filter: { journey: [group], stage: [name], status: ["active"], stalled: ["yes"] } };
    case AlertKind.SILENCE:
      return { page: "catalogue", type: subject };
    case AlertKind.FAILURES:
      return group === "endpoint"
        ? { page: "settings", part: "endpoints", at: name }
        : { page: "executions", filter: { incident: ["yes"] } };
    case AlertKind.OVERRIDES:
    case AlertKind.UNSPECIFIED:
      return { page: "journey", name: subject };
  }
}
