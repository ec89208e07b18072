// Journeys as a whole: one that nobody needs any more.
import { afterEach, expect, inject, test } from "vitest";
import { sharedBrowser } from "./browser";
import { apiOf } from "./server";
import { everybodyLeaves, User } from "./user";
import { publish, run } from "./world";

const browser = await sharedBrowser();
const space = `journeys-${run}`;

afterEach(everybodyLeaves);

test("a journey that nobody is in is deleted with two clicks, and can be made live again", async () => {
  const text = "journey: mistake\nentry: [{ on: a.start }]\nstages: [{ stage: one, end: done }]\n";
  await publish(apiOf(inject("server")), text, "Ada", space);
  const user = await User.with(browser, inject("console"));
  await user.open(`/w/${space}/journeys/mistake`);
  user.begin();
  await user.click(user.button("Delete…"));
  expect(await user.barriers()).toEqual([]);
  await user.click(user.button("Delete it"));
  await user.sees(/version 1 · deleted/);
  expect(user.clicks).toBe(2);
  await user.click(user.link("Journeys"));
  await user.sees("No journey is published yet");
  await user.page.goBack();
  await user.click(user.button("Make it live…"));
  await user.page.getByLabel(/^Live/).check();
  await user.click(user.button("Make it live").last());
  await user.sees(/version 1 · live/);
  expect(user.errors).toEqual([]);
});
