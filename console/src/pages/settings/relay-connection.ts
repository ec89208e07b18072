// A relay's address and login, as a form edits them.
import { formatRelayUrl, parseRelayUrl, type RelayAddress } from "./relay-url";

export interface RelayConnection extends RelayAddress {
  user: string;
  /** Empty to keep the saved one. */
  password: string;
}

export interface SavedConnection {
  url: string;
  user: string;
  hasPassword: boolean;
}

export const toConnection = ({ url, user }: SavedConnection): RelayConnection => ({
  ...parseRelayUrl(url),
  user,
  password: "",
});

/** An unchanged address keeps its saved spelling, on which the saved password depends. */
export function connectionUrl(connection: RelayConnection, saved: SavedConnection): string {
  const url = formatRelayUrl(connection);
  return url === formatRelayUrl(parseRelayUrl(saved.url)) ? saved.url : url;
}

export const keepsPassword = (connection: RelayConnection, saved: SavedConnection) =>
  saved.hasPassword && connectionUrl(connection, saved) === saved.url && connection.user.trim() === saved.user;
