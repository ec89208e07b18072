// Stored secrets. Their values can be written, but never read.
import { useRef } from "react";
import { chooseSecretName, type SecretDraft, type SecretSource, STORED_PREFIX } from "../../format/secret-draft";
import { call, callWrite, useRead } from "..";
import { Secrets } from "../generated/sojourn/v1/secrets_pb";
import { useSession } from "../access/session";

export type { Secret } from "../generated/sojourn/v1/secrets_pb";

/** The secrets of a workspace, or for `*` those of login providers. */
export function useSecrets(scope: string) {
  const session = useSession();
  const isCluster = scope === "*";
  const mayWrite = session.can(isCluster ? "cluster.access" : "endpoints.write", scope);
  const mayRead = isCluster ? mayWrite : session.can("endpoints.read", scope);
  const ofWorkspace = useRead(Secrets.method.list, { workspace: scope }, { when: mayRead && !isCluster });
  const ofCluster = useRead(Secrets.method.listCluster, {}, { when: mayRead && isCluster });
  const read = isCluster ? ofCluster : ofWorkspace;
  return {
    read,
    all: read.data?.secrets ?? [],
    mayWrite,
    /** Why the cluster cannot store secrets, if it cannot. */
    unavailable: read.data?.unavailable || undefined,
    canStore: mayWrite && mayRead && !read.data?.unavailable,
    /** Asks the server, because choosing a name from an outdated list could replace someone else's secret. */
    current: async () =>
      (await (isCluster ? call(Secrets.method.listCluster, {}) : call(Secrets.method.list, { workspace: scope })))
        .secrets,
    set: (name: string, value: string, actor: string) =>
      isCluster
        ? callWrite(Secrets.method.setCluster, { name, value, actor })
        : callWrite(Secrets.method.set, { workspace: scope, name, value, actor }),
    remove: (name: string, force: boolean, actor: string) =>
      isCluster
        ? callWrite(Secrets.method.removeCluster, { name, force, actor })
        : callWrite(Secrets.method.remove, { workspace: scope, name, force, actor }),
  };
}

export type SecretStore = ReturnType<typeof useSecrets>;

/** For a form with secrets: `begin`, `locate` each secret, save the form's object, and `finish`. */
export function useSecretFields(scope: string) {
  const store = useSecrets(scope);
  // The names given to new secrets. If saving the form fails, the next attempt reuses them.
  const chosen = useRef(new Map<string, string>());
  const sourceOf = (draft: SecretDraft): SecretSource => draft.source ?? (store.canStore ? "value" : "file");

  /** Starts saving the form of an endpoint, hook, integration or provider. */
  function begin(owner: string, actor: string) {
    const replacements: [name: string, value: string][] = [];

    /** Returns a secret's location, and stores it if it is new. With `later`, its value may be set afterwards. */
    async function locate(draft: SecretDraft, purpose: string, later = false) {
      const [source, text] = [sourceOf(draft), draft.text.trim()];
      if (source === "env") return { env: text, file: "" };
      if (source === "stored") return { env: "", file: text && STORED_PREFIX + text };
      if (source !== "value") return { env: "", file: text };
      if (text === "" && (draft.kept || !later)) return { env: "", file: draft.kept ? STORED_PREFIX + draft.kept : "" };
      const [key, known] = [`${owner} ${purpose}`, await store.current()];
      const name = chosen.current.get(key) ?? chooseSecretName(owner, purpose, draft.kept, known);
      chosen.current.set(key, name);
      const isLive = name === draft.kept && known.some((one) => one.name === name && one.savedAt !== undefined);
      if (isLive) replacements.push([name, text]);
      else if (text !== "") await store.set(name, text, actor);
      return { env: "", file: STORED_PREFIX + name };
    }

    /** Replaces the values that are in use. This comes last, so that a refused form loses none of them. */
    const finish = () => Promise.all(replacements.map(([name, value]) => store.set(name, value, actor)));
    return { locate, finish };
  }
  return { ...store, sourceOf, begin };
}

export type SecretFields = ReturnType<typeof useSecretFields>;
export type SecretSaver = ReturnType<SecretFields["begin"]>;
