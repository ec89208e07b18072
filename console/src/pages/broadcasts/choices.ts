// What a broadcast sends, to whom and when.
import { create } from "@bufbuild/protobuf";
import {
  type BroadcastContent,
  type SubjectTest,
  SubjectTest_PickBy,
  SubjectTestSchema,
} from "../../api/audiences/audiences";
import { parseTemplate, printTemplate } from "../../email/draft";

export type BroadcastChoices = Omit<BroadcastContent, "$typeName" | "$unknown">;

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
  title: given.title ?? "",
  audience: given.audience ?? "",
  everyone: given.everyone ?? false,
  tag: given.tag ?? "",
  exclude: given.exclude ?? [],
  resendOf: given.resendOf ?? "",
  resendToNonClickers: !!given.resendOf && !!given.resendToNonClickers,
  excludeBuyersSinceOriginal: !!given.resendOf && !!given.excludeBuyersSinceOriginal,
  excludeBuyersDays: given.excludeBuyersDays ?? 0,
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
