// The fields for the credentials of an endpoint or integration.
import type { EndpointCredential } from "../../api";
import type { SavingSecrets, SecretFields } from "../../api/integrations/secrets";
import { secretDraftOf, type SecretDraft, SecretField } from "../../components/secret-field";

/** By credential name. */
export type Drafts = Readonly<Record<string, SecretDraft>>;

export const draftsOf = (credentials: readonly EndpointCredential[] = []): Drafts =>
  Object.fromEntries(credentials.map(({ name, env, file }) => [name, secretDraftOf(env, file)]));

export const draftFor = (drafts: Drafts, name: string) => drafts[name] ?? secretDraftOf();

interface CredentialSpec {
  name: string;
  description: string;
  optional?: boolean;
  /** Whether its value may be entered after the owner has been saved. */
  later?: boolean;
}

/** Returns the location of each credential, and stores the new ones. */
export const locateCredentials = (saving: SavingSecrets, needed: readonly CredentialSpec[], drafts: Drafts) =>
  Promise.all(
    needed.map(async ({ name, later }) => {
      const { env, file } = await saving.locate(draftFor(drafts, name), name, later);
      return { name, env, file };
    }),
  );

const spellings: Record<string, string> = { id: "ID", url: "URL", sid: "SID", api: "API", org: "organisation" };

/** Turns `client_id` into "Client ID". */
export const labelOf = (name: string) =>
  name
    .split("_")
    .map((word) => spellings[word] ?? word)
    .join(" ")
    .replace(/^./, (first) => first.toUpperCase());

interface Props {
  needed: readonly CredentialSpec[];
  secrets: SecretFields;
  drafts: Drafts;
  set: (drafts: Drafts) => void;
}

export function CredentialFields({ needed, secrets, drafts, set }: Props) {
  return needed.map(({ name, description, optional }) => (
    <SecretField
      key={name}
      // An endpoint already has a field called URL.
      label={name === "url" ? "Secret URL" : labelOf(name)}
      hint={description}
      optional={optional}
      secrets={secrets}
      draft={draftFor(drafts, name)}
      set={(draft) => set({ ...drafts, [name]: draft })}
    />
  ));
}
