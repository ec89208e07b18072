/** Replaces the `{{ … }}` in a message with sample values, for lists and cards. */

import { describePurchaseValue } from "./purchases";

const purchaseSamples = { number: "3", amount: "120", date: "5 January" };

/** By the last part of a field's name. */
const samplesByFieldName = new Map([
  ["email", "alex@example.com"],
  ["amount", "120"],
  ["total", "120"],
  ["price", "120"],
  ["score", "640"],
  ["round", "1"],
]);

function sampleForExpression(expression: string): string {
  const field = /^[A-Za-z_][\w.]*(?=\s*(?:\|(?!\|)|$))/.exec(expression)?.[0];
  if (field === undefined) return "…";
  if (/^customer\.(?:first_)?name$/.test(field)) return "Alex";
  if (field === "account.name") return "Acme";
  const ofOrders = describePurchaseValue(field);
  if (ofOrders) return purchaseSamples[ofOrders.kind];
  // The builder's name for a signal's field starts with where it comes from.
  const name = field.slice(field.lastIndexOf(".") + 1).replace(/^(?:trigger_+|on_\w+?__)/, "");
  const fallback = /\|\s*default:\s*(["'])(.+?)\1/.exec(expression)?.[2];
  return samplesByFieldName.get(name) ?? fallback ?? `[${name.replaceAll("_", " ")}]`;
}

const BLOCK_TAG = /^(?:if|unless|case|for|tablerow|ifchanged|capture|comment|doc)$/;
const LIQUID_TOKEN_PATTERN =
  /\{%-?\s*raw\s*-?%\}(.*?)\{%-?\s*endraw\s*-?%\}|\{%-?\s*(\w*).*?%\}|\{\{-?(.*?)-?\}\}|.[^{]*/gs;

/** `Hi {{ customer.name }}, order {{ vars.order_id }}` as "Hi Alex, order [order id]". Liquid blocks show their first branch, once. */
export function fillWithSamples(text: string): string {
  // The branch that each open block is in. Only branch 1 is shown.
  const branches: number[] = [];
  return text.replace(LIQUID_TOKEN_PATTERN, (token, raw?: string, tag?: string, expression?: string) => {
    if (tag === undefined) {
      if (branches.some((branch) => branch !== 1)) return "";
      return raw ?? (expression === undefined ? token : sampleForExpression(expression.trim()));
    }
    if (BLOCK_TAG.test(tag)) branches.push(["case", "capture", "comment", "doc"].includes(tag) ? 0 : 1);
    else if (["else", "elsif", "when"].includes(tag)) branches.push((branches.pop() ?? 0) + 1);
    else if (tag.startsWith("end")) branches.pop();
    return "";
  });
}

/** A rendered email shows missing values as they are written. This puts samples in their place. */
export const emailWithSamples = <T extends { subject: string; preheader: string; html?: string; text?: string }>(
  email: T,
): T => ({
  ...email,
  subject: fillWithSamples(email.subject),
  preheader: fillWithSamples(email.preheader),
  html: email.html && fillWithSamples(email.html),
  text: email.text && fillWithSamples(email.text),
});
