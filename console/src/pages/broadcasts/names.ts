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

/** Leaves room for the day, and for the number that `freeName` adds. */
const MAX_STEM_LENGTH = MAX_NAME_LENGTH - "-2027-01-01-999".length;

/** Stands for the letters that a name cannot have. */
function shortHash(text: string): string {
  const hash = Array.from(text).reduce((sum, letter) => (sum * 31 + (letter.codePointAt(0) ?? 0)) % 36 ** 4, 0);
  return hash.toString(36);
}

/** The part of a suggested name before its day. The same email gets the same, by which a repetition is recognised. */
function nameStem(content: BroadcastChoices): string {
  const subject = inlineEmailSubject(content);
  const words = content.template.toLowerCase().replace(/[^a-z0-9_-]/g, "-") || nameFromTitle(subject);
  const hash = /(?!\p{Script=Latin})\p{L}/u.test(subject) ? `_${shortHash(subject)}` : "";
  const suffix = hash + (content.resendOf && "-resend");
  return words.slice(0, MAX_STEM_LENGTH - suffix.length) + suffix;
}

const dayOf = (at: string, otherwise: bigint) => at.slice(0, 10) || dayKey(otherwise);

export const suggestName = (content: BroadcastChoices) => `${nameStem(content)}-${dayOf(content.at, nowMicros())}`;

/** `wanted`, or else the first of `wanted-2`, `wanted-3`, … that is not taken. */
export function freeName(wanted: string, taken: readonly { name: string }[]): string {
  const names = new Set(taken.map(({ name }) => name));
  let free = wanted;
  for (let count = 2; names.has(free); count += 1) free = `${wanted}-${count}`;
  return free;
}

/** A broadcast that seems to send this email to the same people on the same day, unless it was called off. */
export function findEarlierSend(content: BroadcastChoices, broadcasts: readonly Broadcast[]): Broadcast | undefined {
  const stem = nameStem(content);
  const title = suggestTitle(content);
  const day = dayOf(content.at, nowMicros());
  return broadcasts.find(
    ({ name, state, startsAt, content: other }) =>
      other !== undefined &&
      (name.replace(/-\d{4}-\d\d-\d\d(?:-\d+)?$/, "") === stem || other.title === title) &&
      dayOf(other.at, startsAt) === day &&
      ![BroadcastState.CANCELLED, BroadcastState.DROPPED].includes(state) &&
      (["audience", "tag", "everyone", "resendOf"] as const).every((key) => other[key] === content[key]),
  );
}
