// Whether the server answers, and when it last did.
import { useSyncExternalStore } from "react";

export interface ConnectionState {
  /** The time of the last response, in milliseconds since 1970; 0 before the first. */
  heardAt: number;
  lost: boolean;
}

let connectionState: ConnectionState = { heardAt: 0, lost: false };
const listeners = new Set<() => void>();

function setConnectionState(next: ConnectionState) {
  // While the connection state stays the same, notify listeners at most once a second.
  if (
    next.lost === connectionState.lost &&
    Math.floor(next.heardAt / 1000) === Math.floor(connectionState.heardAt / 1000)
  )
    return;
  connectionState = next;
  for (const listener of listeners) listener();
}

export const markConnected = () => setConnectionState({ heardAt: Date.now(), lost: false });
export const markConnectionLost = () => setConnectionState({ ...connectionState, lost: true });

export function useConnection(): ConnectionState {
  return useSyncExternalStore(
    (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    () => connectionState,
  );
}
