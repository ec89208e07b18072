// A saved dashboard's last result, which stands in while the current one is computed.
import { useEffect, useId, useState } from "react";
import { call } from "../core/client";
import { useApiQuery } from "../core/read";
import { type CardsRequest, Dashboards, toRunRequest } from "./dashboards";

/** A dashboard that loads within this time never shows old numbers. */
const SLOW_LOAD_THRESHOLD_MS = 1_500;

/** Whether a condition has been true for `SLOW_LOAD_THRESHOLD_MS`. */
function useTrueAfterDelay(condition: boolean): boolean {
  const [hasElapsed, setElapsed] = useState(false);
  useEffect(() => {
    if (!condition) return undefined;
    const timer = setTimeout(() => setElapsed(true), SLOW_LOAD_THRESHOLD_MS);
    return () => {
      clearTimeout(timer);
      setElapsed(false);
    };
  }, [condition]);
  return condition && hasElapsed;
}

/** The last result for the same period and filters, if the server has one and the current result is slow to come. */
export function useLastResult(run: CardsRequest, isWaiting: boolean) {
  const isWanted = useTrueAfterDelay(isWaiting && run.savedText !== undefined);
  const request = { ...toRunRequest(run), lastResult: true };
  // `useId` in the key bypasses the cache, which may hold a result that the server has dropped after an erasure.
  const { data, error } = useApiQuery(
    ["last result", useId(), request],
    (signal) => call(Dashboards.method.run, request, signal),
    { when: isWanted, every: false },
  );
  return isWanted && !error ? data : undefined;
}
