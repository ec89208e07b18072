import { expect, test } from "vitest";
import { nameFromSubject } from "./template-name";

test.each([
  ["Three tips for your plants", "three_tips_for_your_plants"],
  ["Welcome to the potting shed, where things grow", "welcome_to_the_potting_shed"],
  ['{{ customer.first_name | default: "Hi" }}, you’re invited!', "youre_invited"],
  ["10% off", "email_10_off"],
  ["ようこそ", "email"],
  ["Welcome", "welcome_2"],
])("the subject %s gives the name %s", (subject, name) => {
  expect(nameFromSubject(subject, ["welcome"])).toBe(name);
});
