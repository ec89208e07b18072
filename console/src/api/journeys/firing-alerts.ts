// The alerts that are firing. The navigation counts them, and does not wait for this service's code.
import { call } from "../core/client";
import { useApiQuery } from "../core/read";

export const useFiringAlerts = (workspace: string) =>
  useApiQuery(["firing alerts", workspace], async (signal) =>
    call((await import("./alerts")).Alerts.method.list, { workspace }, signal),
  );
