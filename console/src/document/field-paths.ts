/** The keys and titles of paths in a signal's data, such as `cart["Due date"]`. */
import { spellKnownTerms } from "./known-terms";
import { humaniseId } from "./ids";

const STRING_PATTERN = String.raw`"(?:[^"\\]|\\.)*"`;
/** The steps after a root name, as in `.cart["Due date"]`. */
export const STEPS_PATTERN = String.raw`(?:\.[A-Za-z_]\w*|\[${STRING_PATTERN}\])`;

export const keysOfPath = (path: string): string[] =>
  (path.match(new RegExp(String.raw`${STRING_PATTERN}|\w+`, "g")) ?? []).map((key) =>
    key.startsWith('"') ? (JSON.parse(key) as string) : key,
  );

/** `orderId`, `order_id` and `Order ID` all have the words "order" and "id". */
export const wordsOf = (name: string): string[] =>
  name
    .replaceAll(/(?<=\p{Ll})(?=\p{Lu})/gu, " ")
    .toLowerCase()
    .match(/[\p{L}\d]+/gu) ?? [];

/** `shipping_address.zip` as "Shipping address › zip". */
export const pathTitle = (path: string) =>
  spellKnownTerms(
    humaniseId(
      keysOfPath(path)
        .map((key) => wordsOf(key).join(" ") || key)
        .join(" › "),
    ),
  );

/** The path in an expression that is just a field of the signal's data. */
export const dataPathOf = (expression: string) =>
  new RegExp(String.raw`^signal\.data(${STEPS_PATTERN}+)$`).exec(expression)?.[1]?.replace(/^\./, "");

/** The paths that an expression reads below a name such as `signal.data`, without the methods that it calls on them. */
export function pathsBelow(root: string, expression: string): string[] {
  const pattern = new RegExp(String.raw`(?<![\w."])${root.replaceAll(".", "\\.")}(${STEPS_PATTERN}+)(\()?`, "g");
  const paths = [...expression.matchAll(pattern)].map(([, steps = "", call]) =>
    (call ? steps.replace(/\.\w+$/, "") : steps).replace(/^\./, ""),
  );
  return [...new Set(paths)].filter(Boolean);
}
