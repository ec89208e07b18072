// Checks a ready journey's draft as the builder does before publishing, and publishes it.
import { Journeys, type PublishResponse, call, callWrite } from "../../../api";
import { loadMeanings } from "../../../api/signals/wording";
import { parsePlainValue } from "../../../document";
import { reviewEmailsOf } from "../../../email/journey-emails";
import { toSentence } from "../../../format/states";
import { changeWording } from "../change-words";
import { type OpenedDraft, deleteDraft, openDraft } from "../drafts";
import { editedTexts, editsToRequest } from "../email-edits";
import { loadKnownSignals } from "../known-signals";
import { listSentTemplates, loadTemplateTexts, withEditedTexts } from "../signal-data/use-signal-data";
import { countFailures } from "../tried";
import { findProblems } from "../use-problems";

export interface Finding {
  text: string;
  /** It prevents publishing. */
  isError: boolean;
}

export interface CheckedDraft {
  draft: OpenedDraft;
  findings: Finding[];
}

export const asWarning = (text: string): Finding => ({ text: toSentence(text), isError: false });

async function testFindings(workspace: string, { text, tests, emails }: OpenedDraft): Promise<Finding[]> {
  if (tests.trim() === "") return [];
  const tried = await call(Journeys.method.try, { workspace, text, tests, edited: editsToRequest(emails) });
  if (tried.passed) return [];

  const failed = tried.tests.filter((test) => countFailures(test) > 0);
  return failed.length > 0
    ? failed.map(({ name }) => asWarning(`Its test “${name}” fails`))
    : [asWarning("Its tests could not be run")];
}

async function emailFindings(workspace: string, draft: OpenedDraft): Promise<Finding[]> {
  const emails = await reviewEmailsOf(workspace, draft.text, editedTexts(draft.emails));
  const isShared = (warning: string) => emails.every(({ warnings }) => warnings.includes(warning));
  return emails.flatMap(({ title, error, warnings }) => [
    ...(error === "" ? [] : [asWarning(`The email “${title}” would fail to send: ${error}`)]),
    ...warnings.map((warning) => asWarning(isShared(warning) ? warning : `In the email “${title}”, ${warning}`)),
  ]);
}

/** This runs once, so it cannot use the page's cache, which may be empty or older than the latest connection. */
async function problemFindings(workspace: string, { text, emails }: OpenedDraft) {
  const sent = listSentTemplates(parsePlainValue(text) ?? null);
  const [known, meanings, templates] = await Promise.all([
    loadKnownSignals(workspace),
    loadMeanings(workspace),
    loadTemplateTexts(workspace, sent),
  ]);

  const signalData = { received: known.fieldsBySignal, meanings, templates: withEditedTexts(templates, emails) };
  const [problems, plan] = await Promise.all([
    findProblems(workspace, text, emails, known.properties, signalData),
    call(Journeys.method.planPublish, { workspace, text, edited: editsToRequest(emails) }),
  ]);

  const words = changeWording("", text);
  const findings = [...problems, ...plan.problems].map(({ message, help, warning }): Finding => ({
    text: toSentence(words.warning(help ? `${message}; ${help}` : message)),
    isError: !warning,
  }));
  return [...findings, ...plan.stopWarnings.map(asWarning)];
}

export async function checkDraft(workspace: string, name: string): Promise<CheckedDraft> {
  const draft = await openDraft(workspace, name);
  const findings = await Promise.all([
    problemFindings(workspace, draft),
    testFindings(workspace, draft),
    emailFindings(workspace, draft),
  ]);
  return { draft, findings: findings.flat() };
}

/** Leaves out repetitions, and the warnings that the user has `seen`. */
export function newFindings(findings: readonly Finding[], seen: readonly string[]): Finding[] {
  const seenTexts = new Set(seen.map(toSentence));
  const unseen = findings.filter(({ text, isError }) => isError || !seenTexts.has(text));
  return unseen.filter(({ text }, index) => unseen.findIndex((other) => other.text === text) === index);
}

/** Publishes exactly what was checked, and never replaces a live version. */
export async function publishDraft(workspace: string, draft: OpenedDraft, actor: string): Promise<PublishResponse> {
  const { text, tests, emails } = draft;
  const request = { workspace, text, tests, edited: editsToRequest(emails), actor, expectedLive: 0 };
  const response = await callWrite(Journeys.method.publish, request);
  // The journey is live even if this fails. Its page then shows the leftover draft.
  await deleteDraft(workspace, draft).catch(() => undefined);
  return response;
}
