// Loads what the builder needs to keep signal fields: the meanings, and the texts of the templates that the journey sends.
import { useMemo } from "react";
import { call, useApiQuery } from "../../../api";
import { Templates } from "../../../api/messaging/templates";
import { useVocabulary } from "../../../api/signals/wording";
import type { Value } from "../../../document";
import type { EmailEdits } from "../email-edits";
import type { FieldsBySignal } from "./received";
import { type SignalDataContext, listEmailPaths, templateAt } from "./sync";

export const listSentTemplates = (root: Value) =>
  [...new Set(listEmailPaths(root).map((email) => templateAt(root, email)))].filter(Boolean).toSorted();

/** The texts of those templates that exist, each in all its languages. */
export async function loadTemplateTexts(workspace: string, names: readonly string[], signal?: AbortSignal) {
  if (names.length === 0) return [];

  const { templates: saved } = await call(Templates.method.list, { workspace }, signal);
  const loadText = async ({ name }: { name: string }) =>
    (await call(Templates.method.list, { workspace, name }, signal)).templates[0]?.text ?? "";
  const entries = names.map(async (name): Promise<[string, string[]]> => {
    const languages = saved.filter((one) => one.name === name || one.name === `${name}.${one.language}`);
    return [name, await Promise.all(languages.map(loadText))];
  });
  return (await Promise.all(entries)).filter(([, texts]) => texts.length > 0);
}

/** A draft edits only a template's default language, which comes first. */
export function withEditedTexts(
  saved: Iterable<readonly [string, readonly string[]]>,
  emails: Readonly<Record<string, { text: string }>>,
) {
  const texts = new Map(saved);
  for (const [name, { text }] of Object.entries(emails)) texts.set(name, [text, ...(texts.get(name)?.slice(1) ?? [])]);
  return texts;
}

export function useSignalData(
  workspace: string,
  root: Value,
  received: FieldsBySignal,
  emails: EmailEdits,
): SignalDataContext {
  const names = listSentTemplates(root);
  const meanings = useVocabulary(workspace);
  const { data } = useApiQuery(
    ["texts of templates", workspace, ...names],
    (signal) => loadTemplateTexts(workspace, names, signal),
    { every: 60_000, keep: 2 },
  );
  return useMemo(
    () => ({ received, meanings, templates: withEditedTexts(data ?? [], emails) }),
    [received, meanings, data, emails],
  );
}
