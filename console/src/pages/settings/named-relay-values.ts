// Converts between a named relay and the values of its form.
import type { NamedRelay } from "../../api/messaging/email-setup";
import { connectionUrl, type SavedConnection, toConnection } from "./relay-connection";

export const MESSAGE_CLASS_TITLES = new Map([
  ["broadcast", "Broadcasts"],
  ["journey", "Journey emails"],
  ["required", "Required emails and sign-up confirmations"],
  ["staff", "Journey emails to staff"],
]);

export const toRelayValues = (relay: NamedRelay | undefined, saved: SavedConnection) => ({
  ...toConnection(saved),
  name: relay?.name ?? "",
  classes: relay?.classes ?? [],
  isForAllWorkspaces: !relay?.workspaces.length,
  workspaces: relay?.workspaces ?? [],
  headers: relay?.headers.map(({ name, value }) => `${name}: ${value}`).join("\n") ?? "",
  returnPath: relay?.returnPath ?? "",
  rate: String(relay?.rate || ""),
  connections: String(relay?.connections || ""),
});
export type RelayValues = ReturnType<typeof toRelayValues>;

/** Splits a header at its first colon. The server validates both parts. */
function parseHeader(line: string) {
  const [name = "", ...value] = line.split(":");
  return { name: name.trim(), value: value.join(":").trim() };
}

export const toNamedRelay = (values: RelayValues, saved: SavedConnection) => ({
  name: values.name.trim().toLowerCase().replaceAll(/\s+/g, "-"),
  url: connectionUrl(values, saved),
  user: values.user,
  classes: values.classes,
  workspaces: values.isForAllWorkspaces ? [] : values.workspaces,
  headers: values.headers
    .split("\n")
    .filter((line) => line.trim() !== "")
    .map(parseHeader),
  returnPath: values.returnPath,
  rate: Number(values.rate),
  connections: Number(values.connections),
});
