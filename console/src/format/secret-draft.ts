// What a form holds for one secret, and the name under which a value is stored.

/** Marks a stored secret where the API expects a file. */
export const STORED_PREFIX = "secret:";

export type SecretSource = "value" | "stored" | "file" | "env" | "none";

export interface SecretDraft {
  /** Unset until there is a location or the user chooses one. */
  source?: SecretSource;
  /** The value, or the name of the stored secret, file or variable. */
  text: string;
  /** The stored secret that stays in use if no value is entered. */
  kept?: string;
}

export function secretDraftOf(env = "", file = ""): SecretDraft {
  if (env !== "") return { source: "env", text: env };
  if (file.startsWith(STORED_PREFIX)) return { source: "value", text: "", kept: file.slice(STORED_PREFIX.length) };
  return file === "" ? { text: "" } : { source: "file", text: file };
}

export const hasSecret = ({ source, text, kept }: SecretDraft) =>
  text.trim() !== "" || (source === "value" && kept !== undefined);

/** A signing secret of 40 letters and digits, which every application accepts. */
export const generateSecret = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(20)), (byte) => byte.toString(16).padStart(2, "0")).join("");

type ExistingSecret = { name: string; usedBy: readonly { name: string }[] };

/** Chooses a name such as `stripe_token` that replaces nothing but the owner's own earlier value for this purpose. */
export function chooseSecretName(
  owner: string,
  purpose: string,
  kept: string | undefined,
  known: readonly ExistingSecret[],
): string {
  const base = `${owner}_${purpose}`.toLowerCase().replaceAll(/[^a-z0-9_-]/g, "_");
  for (let count = 1; ; count++) {
    const name = count === 1 ? base : `${base}_${count}`;
    const found = known.find((secret) => secret.name === name);
    if (!found || (name === kept && found.usedBy.every((user) => user.name === owner))) return name;
  }
}
