// Whether the server answers, and when it last did.
import { useSyncExternalStore } from "react";

export interface Connection {
  /** The time of the last response, in milliseconds since 1970; 0 before the first. */
  heardAt: number;
  lost: boolean;
}

let state: Connection = { heardAt: 0, lost: false };
const listeners = new Set<() => void>();

function setConnectionState(next: Connection) {
  // While the connection state stays the same, notify listeners at most once a second.
  if (next.lost === state.lost && Math.floor(next.heardAt / 1000) === Math.floor(state.heardAt / 1000)) return;
  state = next;
  for (const listener of listeners) listener();
}

export const markConnected = () => setConnectionState({ heardAt: Date.now(), lost: false });
export const markConnectionLost = () => setConnectionState({ ...state, lost: true });

export function useConnection(): Connection {
  return useSyncExternalStore(
    (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    () => state,
  );
}
