// The subjects that a broadcast sends instead of its email's own: those of its test, or a single replacement.
import { type BroadcastChoices, completeSubjectTest, isCompleteSubjectTest, withSubject } from "./choices";

export const subjectsOf = ({ subjectTest, subject }: BroadcastChoices): string[] =>
  subjectTest?.subjects ?? (subject === "" ? [] : [subject]);

export const hasCompleteSubjects = ({ subjectTest, subject }: BroadcastChoices) =>
  subjectTest ? isCompleteSubjectTest(subjectTest) : subject.trim() !== "";

/** A broadcast's own email takes the first subject, so that previews and test emails show no older text. */
export function withSubjects(content: BroadcastChoices, subjects: string[]): Partial<BroadcastChoices> {
  const [first = ""] = subjects;
  const email = withSubject(content.email, first.trim());
  if (!content.subjectTest) return { email, subject: first };
  return { email, subjectTest: completeSubjectTest({ ...content.subjectTest, subjects }) };
}

/** When another template is chosen, a test that began with the previous one's subject takes the new one's. */
export function followTemplateSubject(content: BroadcastChoices, before: string, after: string) {
  const subjects = content.subjectTest?.subjects;
  return subjects?.[0] === before ? withSubjects(content, subjects.with(0, after)) : {};
}
