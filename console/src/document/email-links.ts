// The links in an email, and the conditions that select a click on one of them.
import { type Condition, LINK_FILTER_PATTERN, parseCondition } from "./condition";
import { printCondition } from "./condition-edit";

export interface EmailLink {
  /** The whole URL or, if it contains a customer's value, the part before that. */
  url: string;
  isPrefix: boolean;
  /** The link's text or its picture's description; may be empty. */
  label: string;
}

// prettier-ignore
const namedEntities: Partial<Record<string, string>> = {
  amp: "&", lt: "<", gt: ">", quot: '"', apos: "'", nbsp: " ", ensp: " ", emsp: " ", thinsp: " ", zwnj: "", shy: "",
  lsquo: "‘", rsquo: "’", ldquo: "“", rdquo: "”", laquo: "«", raquo: "»", lsaquo: "‹", rsaquo: "›", larr: "←", rarr: "→",
  ndash: "–", mdash: "—", hellip: "…", bull: "•", middot: "·", euro: "€", pound: "£", copy: "©", reg: "®", trade: "™",
};

const decodeEntities = (html: string) =>
  html.replaceAll(/&(?:#(x[\da-f]{1,5}|\d{1,6})|([a-z]+));/gi, (whole, code?: string, name?: string) =>
    code ? String.fromCodePoint(Number(`0${code}`)) : (namedEntities[name ?? ""] ?? whole),
  );

const ANCHOR_PATTERN = /<a\s(?:[^>]*?\s)?href\s*=\s*(["'])(.*?)\1[^>]*>(.*?)<\/a>/gis;
const LIQUID_START_PATTERN = /\{[{%]|%7B%/i;
/** Where a preview's links for unsubscribing and subscribing lead. */
const UNSUBSCRIBE_PATH = "/mail/preview";

function labelOf(content: string): string {
  // A button has comments with padding that only Outlook shows.
  const visible = content.replaceAll(/<!--.*?-->/gs, "");
  const text = visible.replaceAll(/<[^>]*>/g, "").trim() || /\salt="([^"]*)"/.exec(visible)?.[1];
  return decodeEntities(text ?? "")
    .replaceAll(/\s+/g, " ")
    .trim();
}

/** The web links in HTML whose values have not been filled in, each once. */
export function findLinks(html: string): EmailLink[] {
  const links = new Map<string, EmailLink>();
  for (const [, , href = "", content = ""] of html.matchAll(ANCHOR_PATTERN)) {
    const [url = "", ...afterValues] = decodeEntities(href).trim().split(LIQUID_START_PATTERN);
    if (!/^https?:\/\/./i.test(url) || url.includes(UNSUBSCRIBE_PATH)) continue;

    const link = { url, isPrefix: afterValues.length > 0, label: labelOf(content) };
    const earlier = links.get(linkFilter(link))?.label ?? "";
    // Personal links that start alike may lead to different pages, so each one is named.
    const isAnother = link.isPrefix && earlier !== "" && !earlier.includes(link.label);
    links.set(linkFilter(link), { ...link, label: isAnother ? `${earlier}, ${link.label}` : earlier || link.label });
  }
  return [...links.values()];
}

export const linkFilter = ({ url, isPrefix }: EmailLink) =>
  isPrefix ? `signal.data.url.startsWith(${JSON.stringify(url)})` : `signal.data.url == ${JSON.stringify(url)}`;

export interface LinkClicks {
  url: string;
  label?: string;
  clicks: number;
}

/** Labels the URLs that were clicked, and adds up those of each personal link. The most clicked come first. */
export function groupClicks(clicked: readonly LinkClicks[], links: readonly EmailLink[]): LinkClicks[] {
  const longestFirst = links.toSorted((a, b) => b.url.length - a.url.length);
  const totals = new Map<string, LinkClicks>();
  for (const one of clicked) {
    const link = longestFirst.find(({ url, isPrefix }) => (isPrefix ? one.url.startsWith(url) : one.url === url));
    const url = link?.isPrefix ? `${link.url}…` : one.url;
    totals.set(url, { url, label: link?.label, clicks: one.clicks + (totals.get(url)?.clicks ?? 0) });
  }
  return [...totals.values()].toSorted((a, b) => b.clicks - a.clicks);
}

const isLinkFilter = (item: Condition) => new RegExp(`^(?:${LINK_FILTER_PATTERN})$`).test(printCondition(item));

/** The parts of a condition that must all be true. */
function requiredSubconditions(source: string): readonly Condition[] {
  const group = parseCondition(source);
  return group.match === "all" || group.items.length < 2 ? group.items : [group];
}

/** The filter for the link that a condition requires; empty if there is none. */
export function requiredLink(source: string): string {
  const found = requiredSubconditions(source).find(isLinkFilter);
  return found ? printCondition(found) : "";
}

/** A condition that requires another link, or none if `filter` is empty. */
export function withRequiredLink(source: string, filter: string): string {
  const others = requiredSubconditions(source).filter((item) => !isLinkFilter(item));
  return printCondition({ kind: "group", match: "all", items: [...others, ...parseCondition(filter).items] });
}
