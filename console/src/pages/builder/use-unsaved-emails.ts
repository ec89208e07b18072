// The texts of the starter emails that a draft sends, until they are saved as templates.
import { useMemo } from "react";
import { useApiQuery } from "../../api";
import type { Value } from "../../document";
import { useSavedTemplates } from "../../email/thumbnail";
import { loadUnsavedEmails, unsavedStarterEmails } from "./starters/unsaved-emails";

export function useUnsavedEmails(workspace: string, root: Value): ReadonlyMap<string, string> {
  const saved = useSavedTemplates(workspace);
  const names = saved ? unsavedStarterEmails(root, saved).map(({ name }) => name) : [];
  const { data } = useApiQuery(
    ["unsaved emails", workspace, ...names],
    (signal) => loadUnsavedEmails(workspace, JSON.stringify(root), signal),
    { when: names.length > 0, every: false },
  );
  return useMemo(() => new Map(Object.entries(data ?? {})), [data]);
}
