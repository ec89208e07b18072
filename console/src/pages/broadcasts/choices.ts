// What a broadcast sends, to whom and when, and the names that follow from that.
import { create } from "@bufbuild/protobuf";
import {
  type BroadcastContent,
  type SubjectTest,
  SubjectTest_PickBy,
  SubjectTestSchema,
} from "../../api/audiences/audiences";
import { slugify } from "../../document/ids";
import { parseTemplate, printTemplate } from "../../email/draft";
import { broadcastTitle } from "../../format/states";
import { dayKey, nowMicros } from "../../format/times";

export type BroadcastChoices = Omit<BroadcastContent, "$typeName" | "$unknown">;

const MAX_NAME_LENGTH = 48;

/** Fills in a test's missing settings with the server's defaults. */
export const completeSubjectTest = (given: Partial<SubjectTest>): SubjectTest =>
  create(SubjectTestSchema, {
    subjects: given.subjects ?? [],
    percent: given.percent || 20,
    waitMinutes: given.waitMinutes || 240,
    pickBy: given.pickBy || SubjectTest_PickBy.CLICKS,
  });

/** Whether a test has enough subjects, and none is blank or repeated. */
export function isCompleteSubjectTest({ subjects }: SubjectTest): boolean {
  const distinct = new Set(subjects.map((subject) => subject.trim()));
  return subjects.length >= 2 && distinct.size === subjects.length && !distinct.has("");
}

/** Fills in the choices that are missing, and drops any other properties. */
export const completeChoices = (given: Partial<BroadcastChoices> = {}): BroadcastChoices => ({
  audience: given.audience ?? "",
  everyone: given.everyone ?? false,
  tag: given.tag ?? "",
  exclude: given.exclude ?? [],
  resendOf: given.resendOf ?? "",
  perCustomer: given.perCustomer ?? false,
  oncePerAddress: !given.perCustomer,
  template: given.template ?? "",
  email: given.template ? "" : (given.email ?? ""),
  subject: given.subjectTest ? "" : (given.subject ?? ""),
  subjectTest: given.subjectTest && completeSubjectTest(given.subjectTest),
  utmTags: given.utmTags ?? false,
  webVersion: given.webVersion ?? false,
  topic: given.topic ?? "",
  noTopic: !given.topic && !!given.noTopic,
  at: given.at ?? "",
  local: !!given.at && !!given.local,
  sendUntil: given.sendUntil ?? "",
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
