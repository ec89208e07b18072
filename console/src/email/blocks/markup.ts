// Reads and writes the markup that blocks are stored in. The browser's parsers would misread Liquid, and repair mistakes
// that must be left alone.
import { FIELD_PATTERN, mapOutsideFields, splitAtFields } from "./field";
import type { Attributes } from "./model";

export interface MarkupElement {
  name: string;
  attributes: Attributes;
  children: Markup[];
}

/** Text is kept as it was written, with its entities and Liquid. */
export type Markup = MarkupElement | string;

/** The message names what blocks cannot represent. */
export class UnsupportedMarkup extends Error {}

const MAX_NESTED_ELEMENTS = 64;

export const LIQUID_TAG_PATTERN = String.raw`\{%(?:[^%]|%(?!\}))*%\}`;
const FIELD_OR_BRACE = String.raw`${FIELD_PATTERN}|\{(?![{%])`;
const ATTRIBUTE = String.raw`\s+([\w-]+)="((?:${FIELD_OR_BRACE}|[^"{])*)"`;
const TOKEN = [
  String.raw`<(?<opening>[\w-]+)(?<attributes>(?:${ATTRIBUTE})*)\s*(?<empty>/?)>`,
  String.raw`</(?<closing>[\w-]+)\s*>`,
  `(?:${FIELD_OR_BRACE}|${LIQUID_TAG_PATTERN}|[^<{])+`,
].join("|");

const namedEntities = new Map(
  Object.entries({
    amp: "&",
    lt: "<",
    gt: ">",
    quot: '"',
    apos: "'",
    nbsp: "\u00A0",
    copy: "©",
    middot: "·",
    ndash: "–",
    mdash: "—",
    rsquo: "’",
  }),
);

function decodeEntity(entity: string, name: string): string {
  const code = name.startsWith("#") ? Number(`0${name.slice(1)}`) : 0;
  const isPrintable = (code >= 0x20 && code < 0x7f) || (code >= 0xa0 && code <= 0x10ffff);
  const character = isPrintable ? String.fromCodePoint(code) : namedEntities.get(name);
  if (character === undefined) throw new UnsupportedMarkup(entity);
  return character;
}

export function decodeText(text: string): string {
  if (/\{[{%]/.test(text)) throw new UnsupportedMarkup("Liquid tags within a text");
  return text.replaceAll(/&(#?\w+);/g, decodeEntity);
}

/** Decodes a text that keeps its fields as Liquid, such as an attribute. */
export function decodeLine(text: string): string {
  const line = mapOutsideFields(text, decodeText);
  if (splitAtFields(line).length !== splitAtFields(text).length) throw new UnsupportedMarkup("escaped braces");
  return line;
}

const escapes: Record<string, string> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "{": "&#123;" };

/** Text that neither MJML nor Liquid interprets. */
export const escapeText = (text: string) => text.replaceAll(/[&<>"{]/g, (character) => escapes[character] ?? "");

export const escapeLine = (text: string) => mapOutsideFields(text, escapeText);

export const printAttributes = (attributes: Attributes) =>
  Object.entries(attributes)
    .map(([name, value]) => ` ${name}="${escapeLine(value)}"`)
    .join("");

function parseAttributes(text: string): Attributes {
  const matches = [...text.matchAll(new RegExp(ATTRIBUTE, "g"))];
  const attributes = Object.fromEntries(matches.map(([, name = "", value = ""]) => [name, decodeLine(value)]));
  if (Object.keys(attributes).length < matches.length) throw new UnsupportedMarkup("a repeated attribute");
  return attributes;
}

export function parseMarkup(source: string): Markup[] {
  const roots: Markup[] = [];
  const open: MarkupElement[] = [];
  const tokens = new RegExp(TOKEN, "y");

  while (tokens.lastIndex < source.length) {
    const start = tokens.lastIndex;
    const token = tokens.exec(source);
    if (!token) throw new UnsupportedMarkup(source.slice(start, start + 40).split("\n")[0]);
    if (open.length > MAX_NESTED_ELEMENTS) throw new UnsupportedMarkup("deeply nested elements");

    const { opening, attributes = "", empty, closing } = token.groups ?? {};
    const siblings = open.at(-1)?.children ?? roots;
    if (opening) {
      const element = { name: opening, attributes: parseAttributes(attributes), children: [] };
      siblings.push(element);
      if (!empty && opening !== "br") open.push(element);
    } else if (!closing) siblings.push(token[0]);
    else if (open.pop()?.name !== closing) throw new UnsupportedMarkup(`an unmatched </${closing}>`);
  }

  if (open.length > 0) throw new UnsupportedMarkup(`an unclosed <${open.at(-1)?.name}>`);
  return roots;
}

/** The elements in a place where only whitespace may be between them. */
export const elementsOf = (markup: Markup[]): MarkupElement[] =>
  markup.flatMap((node) => {
    if (typeof node !== "string") return node;
    if (node.trim() === "") return [];
    throw new UnsupportedMarkup("text outside a paragraph");
  });

/** The content of an element that may only hold text. */
export function textOf({ name, children }: MarkupElement): string {
  const texts = children.filter((child) => typeof child === "string");
  if (texts.length < children.length) throw new UnsupportedMarkup(`HTML in <${name}>`);
  return texts.join("");
}

export function requireKnownAttributes({ name, attributes }: MarkupElement, known: readonly string[] = []) {
  const unknown = Object.keys(attributes).find((attribute) => !known.includes(attribute));
  if (unknown) throw new UnsupportedMarkup(`the attribute “${unknown}” on <${name}>`);
}

/** Removes the line breaks and indentation that only lay out the source. */
export const unwrapLines = (text: string, { isFirst = true, isLast = true } = {}) =>
  text.replaceAll(/[ \t\r\n]+/g, (space, at: number) => {
    if (!space.includes("\n")) return space;
    return (isFirst && at === 0) || (isLast && at + space.length === text.length) ? "" : " ";
  });
