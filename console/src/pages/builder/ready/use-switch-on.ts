// Takes a ready journey from its answers to a draft, and from there to a live journey.
import { useState } from "react";
import { callWrite, type PublishResponse, refreshAll, toApiError } from "../../../api";
import { type CreateReadyJourneyResponse, ReadyJourneys } from "../../../api/journeys/ready";
import { useWrite } from "../../../components";
import { navigate } from "../../../routing";
import { allowAttachmentHosts } from "./attachment-hosts";
import type { Answers } from "./questions";
import { asWarning, type CheckedDraft, checkDraft, newFindings, publishDraft } from "./switch-on";

/** Saving the templates and the audience takes several changes to the catalog. */
const CREATE_TIMEOUT_MS = 60_000;

interface Request {
  answers: Answers;
  actor: string;
  /** The hosts to add to the workspace's attachment hosts. */
  hosts: readonly string[];
  /** The warnings that were on the page. */
  seen: readonly string[];
  /** A draft that was saved on an earlier visit, to switch on instead of creating one. */
  draft?: string;
}

export function useSwitchOn(workspace: string, name: string) {
  // Each step is kept, so that a second attempt continues where the first one failed.
  const [created, setCreated] = useState<CreateReadyJourneyResponse>();
  const [checked, setChecked] = useState<CheckedDraft>();
  const [published, setPublished] = useState<PublishResponse>();
  const [isResumed, setResumed] = useState(false);

  const create = async ({ answers, actor, hosts }: Request) => {
    await allowAttachmentHosts(workspace, hosts, actor);
    const request = { workspace, name, answers, actor };
    const response = created ?? (await callWrite(ReadyJourneys.method.create, request, CREATE_TIMEOUT_MS));
    setCreated(response);
    return response;
  };

  const check = async (request: Request) => {
    const { journey, warnings } = request.draft ? { journey: request.draft, warnings: [] } : await create(request);
    if (request.draft) await allowAttachmentHosts(workspace, request.hosts, request.actor);
    const { draft, findings } = await checkDraft(workspace, journey);
    const result = { draft, findings: newFindings([...warnings.map(asWarning), ...findings], request.seen) };
    setChecked(result);
    return result;
  };

  const switchOn = useWrite(async (request: Request) => {
    setResumed(request.draft !== undefined);
    try {
      const { draft, findings } = checked ?? (await check(request));
      // New findings stop here. Once they are shown, the next request accepts them.
      if (checked || findings.length === 0) setPublished(await publishDraft(workspace, draft, request.actor));
    } finally {
      // Even a request that failed may have created the draft, which must not be offered again.
      void refreshAll();
    }
  }, toApiError);

  const edit = useWrite(async (request: Request) => {
    try {
      navigate({ page: "builder", workspace, draft: (await create(request)).journey });
    } finally {
      void refreshAll();
    }
  });

  return {
    created,
    /** It was asked to switch on a draft from an earlier visit. */
    isResumed,
    findings: checked?.findings ?? [],
    published,
    switchOn: switchOn.run,
    edit: edit.run,
    busy: switchOn.busy || edit.busy,
    isSwitchingOn: switchOn.busy,
    error: switchOn.error ?? edit.error,
  };
}

export type SwitchOnState = ReturnType<typeof useSwitchOn>;
