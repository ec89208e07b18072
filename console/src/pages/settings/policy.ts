// The contact policy as form values, and back to its YAML text.
import { parseDocument } from "yaml";
import type { ConsentRequirement } from "../../api/messaging/consent";

export interface FrequencyCap {
  of: string[];
  atMost: string;
  /** The period: `amount` followed by `unit` is a duration such as 7d. */
  amount: string;
  unit: PeriodUnit;
  postpone: boolean;
  /** A duration such as 12h, or empty for the default. */
  maxDelay: string;
}

export interface TopicText {
  title: string;
  description: string;
}

export interface Topic extends TopicText {
  topic: string;
  optIn: boolean;
  translations: (TopicText & { language: string })[];
}

export interface QuietHours {
  of: string[];
  from: string;
  to: string;
  zone: string;
}

export interface Policy {
  /** Absent until someone has chosen. */
  requireConsent?: ConsentRequirement;
  /** An ISO 3166 code, or empty. */
  country: string;
  channels: string[];
  caps: FrequencyCap[];
  quiet: QuietHours[];
  /** `default`, `everyone`, `agreed` or `nobody`. */
  tracking: string;
  topics: Topic[];
}

export const periodUnits = { w: "weeks", d: "days", h: "hours", m: "minutes", s: "seconds" } as const;
export type PeriodUnit = keyof typeof periodUnits;
const secondsPerUnit: Record<PeriodUnit, number> = { w: 604_800, d: 86_400, h: 3_600, m: 60, s: 1 };

/** A duration such as 1d12h, in the smallest unit that it uses. */
function parsePeriod(text: string): Pick<FrequencyCap, "amount" | "unit"> {
  const parts = [...text.matchAll(/(\d+)([wdhms])/g)].map(([, amount, unit]) => ({
    amount: Number(amount),
    unit: unit as PeriodUnit,
  }));
  const unit = parts.at(-1)?.unit ?? "d";
  return {
    amount: String(
      parts.reduce((sum, part) => sum + part.amount * secondsPerUnit[part.unit], 0) / secondsPerUnit[unit],
    ),
    unit,
  };
}

type OneOrManyNames = string | string[] | undefined;
const toNameList = (names: OneOrManyNames) => [names ?? []].flat().map(String);
const padHour = (text: string) => text.replace(/^\d:/, "0$&");

const readTopicText = ({ title, description }: Partial<TopicText>) => ({
  title: String(title ?? ""),
  description: String(description ?? ""),
});
const writeTopicText = ({ title, description }: TopicText) => ({
  ...(title && { title }),
  ...(description && { description }),
});

interface StoredPolicy {
  require_consent?: ConsentRequirement | null;
  country?: string | null;
  channels?: OneOrManyNames;
  caps?: { of: OneOrManyNames; at_most: number; within: string; postpone?: boolean | string; max_delay?: string }[];
  topics?: (Partial<TopicText> & {
    topic: string;
    default?: string;
    translations?: Record<string, Partial<TopicText>>;
  })[];
  quiet?: { of: OneOrManyNames; from: string; to: string; zone?: string }[];
  tracking?: string | null;
}

/** `text` is empty or has been validated by the server. */
export function readPolicy(text: string): Policy {
  const stored = (parseDocument(text).toJS() ?? {}) as StoredPolicy;
  return {
    requireConsent: stored.require_consent ?? undefined,
    country: (stored.country ?? "").toUpperCase(),
    channels: toNameList(stored.channels),
    tracking: stored.tracking ?? "default",
    caps: (stored.caps ?? []).map((cap) => ({
      of: toNameList(cap.of),
      atMost: String(cap.at_most),
      ...parsePeriod(String(cap.within)),
      postpone: /^(true|yes|y|on)$/i.test(String(cap.postpone)),
      maxDelay: String(cap.max_delay ?? ""),
    })),
    topics: (stored.topics ?? []).map((topic) => ({
      topic: String(topic.topic),
      ...readTopicText(topic),
      optIn: topic.default === "unsubscribed",
      translations: Object.entries(topic.translations ?? {}).map(([language, words]) => ({
        language,
        ...readTopicText(words ?? {}),
      })),
    })),
    quiet: (stored.quiet ?? []).map(({ of, from, to, zone = "UTC" }) => ({
      of: toNameList(of),
      from: padHour(String(from)),
      to: padHour(String(to)),
      zone,
    })),
  };
}

/** Rewrites only the sections that changed, so the others keep their comments. An empty text removes the policy. */
export function writePolicy(text: string, policy: Policy): string {
  const document = parseDocument(text);
  const before = readPolicy(text);
  const sections = {
    country: policy.country,
    channels: policy.channels,
    caps: policy.caps.map(({ of, atMost, amount, unit, postpone, maxDelay }) => ({
      of,
      at_most: Number(atMost),
      within: `${Number(amount)}${unit}`,
      ...(postpone && { postpone }),
      ...(postpone && maxDelay && { max_delay: maxDelay }),
    })),
    topics: policy.topics.map((topic) => ({
      topic: topic.topic,
      ...writeTopicText(topic),
      ...(topic.optIn && { default: "unsubscribed" }),
      ...(topic.translations.length > 0 && {
        translations: Object.fromEntries(topic.translations.map((one) => [one.language, writeTopicText(one)])),
      }),
    })),
    quiet: policy.quiet,
  };
  for (const key of ["country", "channels", "caps", "quiet", "topics"] as const) {
    if (JSON.stringify(before[key]) === JSON.stringify(policy[key])) continue;
    if (sections[key].length === 0) document.delete(key);
    else document.set(key, document.createNode(sections[key], { aliasDuplicateObjects: false }));
  }
  if (policy.requireConsent) document.set("require_consent", policy.requireConsent);
  // The server keeps a setting that the text omits, so even the default is written out.
  if (before.tracking !== policy.tracking) document.set("tracking", policy.tracking);
  return Object.keys((document.toJS() ?? {}) as object).length === 0 ? "" : document.toString();
}
