import { useEffect, useEffectEvent, useRef } from "react";

/** Runs one job at a time, starting with `first`, until the page closes. */
export function useAbortableJob(first: (signal: AbortSignal) => Promise<void>) {
  const running = useRef<AbortController>(undefined);
  const startJob = () => {
    running.current?.abort();
    running.current = new AbortController();
    return running.current.signal;
  };
  const start = useEffectEvent(() => first(startJob()));
  useEffect(() => {
    void start();
    return () => running.current?.abort();
  }, []);
  return { begin: startJob, stop: () => running.current?.abort() };
}
