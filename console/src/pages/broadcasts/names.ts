// A broadcast has a title, which people read, and a name, which is used only once. The console chooses a free name.
import { clusterFeatureLevel } from "../../api/access/session";
import { type Broadcast, BroadcastState } from "../../api/audiences/audiences";
import { slugify } from "../../document/ids";
import { humaniseId } from "../../format/states";
import { dayKey, nowMicros } from "../../format/times";
import { type BroadcastChoices, inlineEmailSubject } from "./choices";

const MAX_NAME_LENGTH = 48;
export const MAX_TITLE_LENGTH = 200;
const TITLES_FEATURE_LEVEL = 13;

export const storesTitles = () => clusterFeatureLevel() >= TITLES_FEATURE_LEVEL;

/** A title as it is sent to the server. */
export const titleToStore = (typed: string) => (storesTitles() ? typed.trim() : "");

export const isBroadcastName = (text: string) => /^[a-z][a-z0-9_-]*$/.test(text) && text.length <= MAX_NAME_LENGTH;

const withoutLiquid = (text: string) =>
  text
    .replaceAll(/\{\{.*?\}\}|\{%.*?%\}/g, "")
    .replaceAll(/\s+/g, " ")
    .replaceAll(/ (?=[,.!?])|^[\s,:]+|[\s,:]+$/g, "");

export const nameFromTitle = (title: string) => slugify(withoutLiquid(title), "broadcast");

export function suggestTitle(content: BroadcastChoices): string {
  const subject = content.subjectTest?.subjects[0] || content.subject || inlineEmailSubject(content);
  const words = withoutLiquid(subject) || humaniseId(content.template) || "Broadcast";
  const suffix = content.resendOf && " (resend)";
  return (
    Array.from(words)
      .slice(0, MAX_TITLE_LENGTH - suffix.length)
      .join("") + suffix
  );
}

/** Leaves room for the number that `freeName` adds. */
const MAX_SUGGESTED_LENGTH = MAX_NAME_LENGTH - "-999".length;

/** The same email on the same day gets the same suggestion, by which `findEarlierSend` recognises it. */
export function suggestName(content: BroadcastChoices): string {
  const { template, at, resendOf } = content;
  const words = template.toLowerCase().replace(/[^a-z0-9_-]/g, "-") || nameFromTitle(inlineEmailSubject(content));
  const suffix = `${resendOf && "-resend"}-${at.slice(0, 10) || dayKey(nowMicros())}`;
  return words.slice(0, MAX_SUGGESTED_LENGTH - suffix.length) + suffix;
}

/** `wanted`, or else the first of `wanted-2`, `wanted-3`, … that is not taken. */
export function freeName(wanted: string, taken: readonly { name: string }[]): string {
  const names = new Set(taken.map(({ name }) => name));
  let free = wanted;
  for (let count = 2; names.has(free); count += 1) free = `${wanted}-${count}`;
  return free;
}

/** A broadcast that seems to send this email to the same people on the same day, unless it was called off. */
export function findEarlierSend(content: BroadcastChoices, broadcasts: readonly Broadcast[]): Broadcast | undefined {
  const suggested = suggestName(content);
  const title = suggestTitle(content);
  // A name keeps only Latin letters, so subjects in other scripts differ only in their titles.
  const isNameEnough = content.template !== "" || !/(?!\p{Script=Latin})\p{L}/u.test(title);
  return broadcasts.find(
    ({ name, state, content: other }) =>
      name.startsWith(suggested) &&
      ![BroadcastState.CANCELLED, BroadcastState.DROPPED].includes(state) &&
      (["audience", "tag", "everyone", "resendOf"] as const).every((key) => other?.[key] === content[key]) &&
      (isNameEnough || other?.title === title),
  );
}
