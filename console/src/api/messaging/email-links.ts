// Finds the links that readers can click in a workspace's emails.
import { findLinks } from "../../document/email-links";
import { broadcastOfJourney } from "../../format/states";
import { call } from "../core/client";
import { useApiQuery } from "../core/read";
import { Audiences } from "../generated/sojourn/v1/audiences_pb";
import { Templates } from "../generated/sojourn/v1/templates_pb";

const MAX_TEMPLATES_SEARCHED = 20;
const MAX_BROADCASTS_SEARCHED = 5;

/** Which emails to search. Without either field, the latest broadcasts and templates are searched. */
export interface EmailSelection {
  journey?: string;
  templates?: readonly string[];
}

/** The HTML of a template and its layout, with all conditional parts. */
async function templateHtml(workspace: string, name: string, signal: AbortSignal): Promise<string> {
  const [template] = (await call(Templates.method.list, { workspace, name }, signal)).templates;
  if (!template) return "";
  return template.html + (template.layout && (await templateHtml(workspace, template.layout, signal)));
}

async function broadcastHtml(workspace: string, name: string, signal: AbortSignal): Promise<string> {
  const request = { workspace, name, sentEmails: true };
  const { content, sentEmails } = await call(Audiences.method.getBroadcast, request, signal);
  const template = content?.template || `broadcast:${name}`;
  // The source also has the conditional links, but a template may have been edited since.
  const [current] = (await call(Templates.method.list, { workspace, name: template }, signal)).templates;
  const isEdited = sentEmails.length > 0 && !sentEmails.some(({ text }) => text === "" || text === current?.text);
  const source = isEdited ? "" : await templateHtml(workspace, template, signal);
  return source + sentEmails.map(({ email }) => email?.html ?? "").join("");
}

async function selectedHtml(workspace: string, { journey, templates }: EmailSelection, signal: AbortSignal) {
  const broadcast = broadcastOfJourney(journey ?? "");
  if (broadcast !== undefined) return broadcastHtml(workspace, broadcast, signal);

  const saved = (await call(Templates.method.list, { workspace, usage: journey !== undefined }, signal)).templates;
  const used = saved.filter(({ usedBy }) => usedBy.some((use) => use.journey === journey));
  const wanted = journey === undefined ? templates : used.map(({ name }) => name);
  const chosen = saved
    .filter(({ name }) => !wanted || wanted.some((one) => name === one || name.startsWith(`${one}.`)))
    .toSorted((a, b) => Number(b.savedAt - a.savedAt));
  const broadcasts = wanted ? [] : (await call(Audiences.method.listBroadcasts, { workspace }, signal)).broadcasts;

  const parts = await Promise.all([
    ...broadcasts.slice(0, MAX_BROADCASTS_SEARCHED).map(({ name }) => broadcastHtml(workspace, name, signal)),
    ...chosen
      .slice(0, wanted ? undefined : MAX_TEMPLATES_SEARCHED)
      .map(({ name }) => templateHtml(workspace, name, signal)),
  ]);
  return parts.join("");
}

export const useEmailLinks = (workspace: string, emails: EmailSelection) =>
  useApiQuery(
    ["email links", workspace, emails],
    async (signal) => findLinks(await selectedHtml(workspace, emails, signal)),
    { every: false },
  );
