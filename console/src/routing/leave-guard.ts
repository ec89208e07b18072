// Lets an editor with unsaved work hold back a change of page until the user has decided.
import { useEffect, useEffectEvent, useState } from "react";
import type { WorkspaceRoute } from "./route";

/** Returns true if it holds the change back. `proceed` then makes it. */
type Guard = (to: WorkspaceRoute, proceed: () => void) => boolean;

const guards = new Set<Guard>();

export const isHeldBack: Guard = (to, proceed) => [...guards].some((guard) => guard(to, proceed));

interface LeaveGuardOptions {
  /** Called at the moment of leaving, so a page can save and then navigate. */
  isUnsaved: () => boolean;
  /** Whether the work is still open on this route. */
  staysOpen?: (to: WorkspaceRoute) => boolean;
}

/** `leave` is set while a change of page is held back. Reloading or closing the tab gets the browser's own question. */
export function useLeaveGuard({ isUnsaved, staysOpen }: LeaveGuardOptions) {
  const [held, setHeld] = useState<{ proceed: () => void }>();
  const guard = useEffectEvent<Guard>((to, proceed) => {
    if (staysOpen?.(to) || !isUnsaved()) return false;
    setHeld({ proceed });
    return true;
  });
  const warn = useEffectEvent((event: BeforeUnloadEvent) => {
    if (isUnsaved()) event.preventDefault();
  });
  useEffect(() => {
    const registered: Guard = (to, proceed) => guard(to, proceed);
    const mounted = new AbortController();
    guards.add(registered);
    addEventListener("beforeunload", (event) => warn(event), { signal: mounted.signal });
    return () => {
      guards.delete(registered);
      mounted.abort();
    };
  }, []);

  const stay = () => setHeld(undefined);
  const leave = () => {
    stay();
    held?.proceed();
  };
  return { leave: held && leave, stay };
}
