import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { BroadcastSchema, BroadcastState } from "../../api/generated/sojourn/v1/broadcasts_pb";
import { type BroadcastChoices, completeChoices } from "./choices";
import { findEarlierSend, freeName, isBroadcastName, suggestName, suggestTitle } from "./names";

const withSubject = (subject: string) =>
  completeChoices({ everyone: true, at: "2027-03-01T09:00", email: `Subject: ${subject}\n\nHello.\n` });

const stored = (content: BroadcastChoices, state = BroadcastState.SCHEDULED) =>
  create(BroadcastSchema, { name: suggestName(content), state, content: { ...content, title: suggestTitle(content) } });

test.each([
  ["We are opening in Leeds!", "We are opening in Leeds!"],
  ["Весенняя распродажа", "Весенняя распродажа"],
  ["{{ customer.name }}, your offer", "your offer"],
  ["Hello {{ customer.name }}!", "Hello!"],
  ["{{ customer.name }}", "Broadcast"],
])("the subject %s suggests the title %s", (subject, title) => expect(suggestTitle(withSubject(subject))).toBe(title));

test("two subjects in another script on one day get different names, and are no repetition", () => {
  const first = stored(withSubject("Новости"));
  const second = withSubject("Скидки");
  expect(suggestName(second)).not.toBe(first.name);
  expect(isBroadcastName(suggestName(second))).toBe(true);
  expect(findEarlierSend(second, [first])).toBeUndefined();
});

test.each(["Новости", "A subject that is much too long to fit into a name"])(
  "sending “%s” again is noticed, unless the first was cancelled or went to other people",
  (subject) => {
    const content = { ...withSubject(subject), resendOf: "news" };
    const first = stored(content);
    expect(findEarlierSend(content, [first])).toBe(first);
    expect(findEarlierSend(content, [stored(content, BroadcastState.CANCELLED)])).toBeUndefined();
    expect(findEarlierSend({ ...content, everyone: false, tag: "vip" }, [first])).toBeUndefined();
    expect(freeName(first.name, [first])).toBe(`${first.name}-2`);
    expect(isBroadcastName(`${first.name}-999`)).toBe(true);
  },
);

test("a repetition is noticed after the first was renamed or rescheduled", () => {
  const content = withSubject("Новости");
  const at = "2027-03-08T09:00";
  const moved = create(BroadcastSchema, { name: suggestName(content), content: { ...content, at, title: "Другое" } });
  expect(findEarlierSend({ ...content, at }, [moved])).toBe(moved);
  expect(findEarlierSend(content, [moved])).toBeUndefined();
});
