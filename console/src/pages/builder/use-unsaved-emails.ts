// The texts of the emails that publishing a draft will save: its edits, and the starter emails that are not templates yet.
import { use, useMemo } from "react";
import { useApiQuery } from "../../api";
import type { Value } from "../../document";
import { useSavedTemplates } from "../../email/thumbnail";
import { editedTexts } from "./email-edits";
import { loadUnsavedEmails, unsavedStarterEmails } from "./starters/unsaved-emails";
import { DraftEmailsContext } from "./use-email-edits";

export function useUnsavedEmails(workspace: string, root: Value): ReadonlyMap<string, string> {
  const saved = useSavedTemplates(workspace);
  const names = saved ? unsavedStarterEmails(root, saved).map(({ name }) => name) : [];
  const { data } = useApiQuery(
    ["unsaved emails", workspace, ...names],
    (signal) => loadUnsavedEmails(workspace, JSON.stringify(root), signal),
    { when: names.length > 0, every: false },
  );
  const { edits } = use(DraftEmailsContext);
  return useMemo(() => new Map(Object.entries({ ...data, ...editedTexts(edits) })), [data, edits]);
}
