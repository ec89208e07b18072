import { expect, test } from "vitest";
import { completeChoices, completeSubjectTest } from "./choices";
import { followTemplateSubject, subjectsOf, withSubjects } from "./subjects";

const subjectTest = completeSubjectTest({ subjects: ["Sprnig", "Half price"], percent: 40 });

test("a corrected first subject also replaces the one in the broadcast's own email", () => {
  const content = completeChoices({ email: "Subject: Sprnig\n\nHello", subjectTest });
  const corrected = completeChoices({ ...content, ...withSubjects(content, ["Spring", "Half price"]) });
  expect(subjectsOf(corrected)).toEqual(["Spring", "Half price"]);
  expect([corrected.email, corrected.subjectTest?.percent]).toEqual(["Subject: Spring\n\nHello", 40]);
});

test("the email keeps a subject while the first one is blank", () => {
  const content = completeChoices({ email: "Subject: Sprnig\n\nHello", subjectTest });
  expect(withSubjects(content, [" ", "Half price"]).email).toBe(content.email);
});

test("another template replaces the first subject, unless it was written for the test", () => {
  const content = completeChoices({ template: "spring", subjectTest });
  expect(followTemplateSubject(content, "Sprnig", "Summer")).toMatchObject({
    subjectTest: { subjects: ["Summer", "Half price"] },
  });
  expect(followTemplateSubject(content, "Our news", "Summer")).toEqual({});
});
