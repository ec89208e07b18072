// The fields for the credentials of an endpoint or integration.
import type { EndpointCredential } from "../../api";
import type { SecretSaver, SecretFields } from "../../api/integrations/secrets";
import { secretDraftOf, type SecretDraft, SecretField } from "../../components/secret-field";
import { spellKnownTerms } from "../../document/known-terms";
import { humaniseId } from "../../format/states";

/** By credential name. */
export type CredentialDrafts = Readonly<Record<string, SecretDraft>>;

export const toCredentialDrafts = (credentials: readonly EndpointCredential[] = []): CredentialDrafts =>
  Object.fromEntries(credentials.map(({ name, env, file }) => [name, secretDraftOf(env, file)]));

export const draftFor = (drafts: CredentialDrafts, name: string) => drafts[name] ?? secretDraftOf();

interface CredentialSpec {
  name: string;
  /** The application's own name for it. */
  label?: string;
  description: string;
  optional?: boolean;
  /** Whether its value may be entered after the owner has been saved. */
  later?: boolean;
}

/** Returns the location of each credential, and stores the new ones. */
export const locateCredentials = (saving: SecretSaver, needed: readonly CredentialSpec[], drafts: CredentialDrafts) =>
  Promise.all(
    needed.map(async ({ name, later }) => {
      const { env, file } = await saving.locate(draftFor(drafts, name), name, later);
      return { name, env, file };
    }),
  );

/** Turns `client_id` into "Client ID". */
export const credentialLabel = (name: string) =>
  spellKnownTerms(humaniseId(name.replaceAll(/(?<=^|_)org(?=_|$)/g, "organisation")));

interface Props {
  needed: readonly CredentialSpec[];
  secrets: SecretFields;
  drafts: CredentialDrafts;
  set: (drafts: CredentialDrafts) => void;
}

export function CredentialFields({ needed, secrets, drafts, set }: Props) {
  return needed.map(({ name, label, description, optional }) => (
    <SecretField
      key={name}
      // An endpoint already has a field called URL.
      label={label ?? (name === "url" ? "Secret URL" : credentialLabel(name))}
      hint={description}
      optional={optional}
      secrets={secrets}
      draft={draftFor(drafts, name)}
      set={(draft) => set({ ...drafts, [name]: draft })}
    />
  ));
}
