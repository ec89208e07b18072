// What a broadcast sends, to whom and when, and the names that follow from that.
import type { BroadcastContent } from "../../api/audiences/audiences";
import { slugify } from "../../document/ids";
import { parseTemplate, printTemplate } from "../../email/draft";
import { broadcastTitle } from "../../format/states";
import { dayKey, nowMicros } from "../../format/times";

export type BroadcastChoices = Omit<BroadcastContent, "$typeName" | "$unknown">;

const MAX_NAME_LENGTH = 48;

/** Fills in the choices that are missing, and drops any other properties. */
export const completeChoices = (given: Partial<BroadcastChoices> = {}): BroadcastChoices => ({
  audience: given.audience ?? "",
  everyone: given.everyone ?? false,
  tag: given.tag ?? "",
  exclude: given.exclude ?? [],
  resendOf: given.resendOf ?? "",
  oncePerAddress: given.oncePerAddress ?? true,
  template: given.template ?? "",
  email: given.template ? "" : (given.email ?? ""),
  subject: given.subject ?? "",
  utmTags: given.utmTags ?? false,
  webVersion: given.webVersion ?? false,
  topic: given.topic ?? "",
  at: given.at ?? "",
  local: !!given.at && !!given.local,
});

/** The subject of a broadcast's own email; empty if it has none yet. */
export const inlineEmailSubject = ({ email }: BroadcastChoices) => parseTemplate(email).subject ?? "";

/** An email with a replacement subject, if there is one, written into its text. */
export const withSubject = (email: string, subject: string) =>
  email && subject ? printTemplate({ ...parseTemplate(email), subject }) : email;

export const isBroadcastName = (text: string) => /^[a-z][a-z0-9_-]*$/.test(text) && text.length <= MAX_NAME_LENGTH;

export const nameFromTitle = (title: string) => slugify(title.replaceAll(/\{\{.*?\}\}|\{%.*?%\}/g, ""), "broadcast");

/** A name has no capitals or punctuation, so a broadcast that is named after its subject is shown with that instead. */
export function broadcastHeading(name: string, content: BroadcastChoices | undefined): string {
  const subject = content ? inlineEmailSubject(content) : "";
  const day = /\d{4}-\d\d-\d\d$/.exec(name)?.[0];
  if (subject === "" || /\{[{%]/.test(subject)) return broadcastTitle(name);
  if (name === nameFromTitle(subject)) return subject;

  const isSuggestedName = day && name === suggestBroadcastName(completeChoices({ email: content?.email, at: day }));
  return isSuggestedName ? `${subject.replace(/[.!?]+$/, "")}, ${day}` : broadcastTitle(name);
}

/** The same email on the same day gets the same name, so that it is not sent twice by accident. */
export function suggestBroadcastName(content: BroadcastChoices): string {
  const { template, at, resendOf } = content;
  const words = template.toLowerCase().replace(/[^a-z0-9_-]/g, "-") || nameFromTitle(inlineEmailSubject(content));
  const suffix = `${resendOf && "-resend"}-${at.slice(0, 10) || dayKey(nowMicros())}`;
  return words.slice(0, MAX_NAME_LENGTH - suffix.length) + suffix;
}
