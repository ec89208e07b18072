// The preference that shows commands, YAML and IDs. It is stored in this browser.
import { type ReactNode, useSyncExternalStore } from "react";
import { readSetting, storeSetting } from "../styles/theme";

const STORAGE_KEY = "developer-mode";

const listeners = new Set<() => void>();
let isEnabled = readSetting(STORAGE_KEY) === "on";

function subscribe(listener: () => void) {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

const isDeveloperMode = () => isEnabled;

export function setDeveloperMode(enabled: boolean) {
  isEnabled = enabled;
  storeSetting(STORAGE_KEY, enabled ? "on" : "off");
  for (const listener of listeners) listener();
}

export const useDeveloperMode = () => useSyncExternalStore(subscribe, isDeveloperMode, isDeveloperMode);

export function DeveloperOnly({ children }: { children: ReactNode }) {
  return useDeveloperMode() ? children : null;
}
