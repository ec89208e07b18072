// Carries a journey's plain-text message over into a new template.
import { FIELD_PATTERN } from "./blocks/field";
import { LIQUID_TAG_PATTERN, escapeText } from "./blocks/markup";
import { mjmlDocument, section, text as textBlock } from "./designs/markup";
import { type Draft, isMjml } from "./draft";

export interface PlainMessage {
  subject: string;
  text: string;
}

const toHtml = (paragraph: string) =>
  paragraph
    .split(new RegExp(`(${FIELD_PATTERN}|${LIQUID_TAG_PATTERN})`))
    .map((part, index) => (index % 2 === 1 ? part : escapeText(part).replaceAll("\n", "<br />")))
    .join("");

/** The message replaces the template's greeting, which in Markdown is its first line. */
export function withPlainMessage(template: Draft, message: PlainMessage | undefined): Draft {
  const subject = message?.subject || template.subject;
  const text = message?.text.trim();
  if (!text) return { ...template, subject };
  if (!isMjml(template.body)) return { ...template, subject, body: template.body.replace(/.*/, () => text) };

  const paragraphs = text.split(/\n{2,}/).map(toHtml);
  return { ...template, subject, body: mjmlDocument([section([textBlock(paragraphs)])]) };
}
