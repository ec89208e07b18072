/** Replaces the `{{ … }}` in a message with sample values, for lists and cards. */

/** By the last part of a field's name. */
const samples = new Map([
  ["email", "alex@example.com"],
  ["amount", "120"],
  ["total", "120"],
  ["price", "120"],
  ["score", "640"],
  ["round", "1"],
]);

function sampleOf(expression: string): string {
  const field = /^[A-Za-z_][\w.]*(?=\s*(?:\|(?!\|)|$))/.exec(expression)?.[0];
  if (field === undefined) return "…";
  if (/^customer\.(?:first_)?name$/.test(field)) return "Alex";
  const name = field.slice(field.lastIndexOf(".") + 1);
  const fallback = /\|\s*default:\s*(["'])(.+?)\1/.exec(expression)?.[2];
  return samples.get(name) ?? fallback ?? `[${name.replaceAll("_", " ")}]`;
}

/** `Hi {{ customer.name }}, order {{ vars.order_id }}` as "Hi Alex, order [order id]". */
export const withSamples = (text: string) =>
  text.replace(/\{\{(.*?)\}\}/gs, (_, expression: string) => sampleOf(expression.trim()));
