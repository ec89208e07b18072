// Emails of random blocks with awkward text. A seed always gives the same email, and every email has every kind of block.
import type { JSONContent } from "@tiptap/core";
import { printCondition } from "../../src/email/blocks/condition";
import { printField } from "../../src/email/blocks/field";
import { type Block, type Design, createBlock } from "../../src/email/blocks/model";

const awkwardLines = [
  "Tom & Jerry",
  "</mj-text><b>",
  "\"5\" > '4'",
  "&amp; &#60;",
  "{% endif %}",
  "日本語 🎉",
  "<!-- a  b",
  "*a* $& \\n",
];
const fallbacks = ["there", "", 'the "team"', "O'Neil & <Sons>", "a | b"];

export function seededEmail(seed: number): Design {
  let state = seed * 7919;
  const randomBelow = (limit: number) => {
    state = (state * 48271) % 2147483647;
    return state % limit;
  };
  const pick = <T>(options: readonly T[]) => options[randomBelow(options.length)] as T;
  const some = <T>(options: readonly T[]) => options.filter(() => randomBelow(3) === 0);
  const several = <T>(most: number, make: () => T) => Array.from({ length: 1 + randomBelow(most) }, make);

  const field = () =>
    printField({ expression: "customer.name", format: pick(["", "strip"]), fallback: pick(fallbacks) });
  const line = () => `${pick(awkwardLines)} ${field()}`;
  const address = () => `https://shop.test/?a=1&name=${field()}`;
  const styles = () =>
    Object.fromEntries(
      some([
        ["padding-top", `${randomBelow(80)}px`],
        ["container-background-color", "#fef3c7"],
      ] as const),
    );

  const withRandomMarks = (node: JSONContent): JSONContent => {
    const emphases = ["bold", "italic", "underline", "strike"].map((type) => ({ type }));
    const marks = some([{ type: "link", attrs: { href: address() } }, ...emphases]);
    return marks.length > 0 ? { ...node, marks } : node;
  };
  const inline = () =>
    several(2, () => [
      withRandomMarks({ type: "text", text: pick([...awkwardLines, "{{ typed }}", " {"]) }),
      withRandomMarks({ type: "field", attrs: { source: field() } }),
      ...some([{ type: "hardBreak" }]),
    ]).flat();
  const paragraph = () => ({ type: "paragraph", content: randomBelow(6) === 0 ? [] : inline() });
  const list = (): JSONContent => ({
    ...pick<JSONContent>([{ type: "bulletList" }, { type: "orderedList", attrs: { start: 1 + randomBelow(3) } }]),
    content: several(2, () => ({
      type: "listItem",
      content: randomBelow(5) === 0 ? [paragraph(), list()] : [paragraph()],
    })),
  });

  const leafMakers = [
    () =>
      createBlock(
        { kind: "text", content: [{ type: "heading", attrs: { level: 1 + randomBelow(3) }, content: inline() }] },
        styles(),
      ),
    () => createBlock({ kind: "text", content: [paragraph(), list()] }, { ...styles(), align: "right" }),
    () => createBlock({ kind: "picture" }, { src: address(), alt: line(), href: address(), ...styles() }),
    () => createBlock({ kind: "button", label: line() }, { href: address(), ...styles() }),
    () => createBlock({ kind: "divider" }, styles()),
    () => createBlock({ kind: "spacer" }, { height: `${8 + randomBelow(100)}px` }),
    () => createBlock({ kind: "social", links: several(3, () => ({ label: line(), href: address() })) }, styles()),
  ];
  const sometimesConditional = (block: Block): Block => {
    const condition = printCondition({
      field: "customer.plan",
      comparison: "is not",
      value: pick([...fallbacks.filter(Boolean), "5"]),
    });
    return randomBelow(3) === 0 ? { ...block, condition } : block;
  };
  const leaf = () => sometimesConditional(pick(leafMakers)());
  const repeat = (children: Block[]) =>
    createBlock(
      { kind: "repeat", loop: { item: "item", list: "vars.items", limit: pick([undefined, 2]) } },
      {},
      children,
    );
  const column = () => createBlock({ kind: "column" }, {}, some([leaf(), leaf(), repeat([leaf()])]));
  const columns = () => createBlock({ kind: "columns" }, { "background-color": "#f4f4f5" }, several(4, column));

  const blocks: Block[] = [];
  for (const block of [...leafMakers.map((make) => make()), columns(), repeat([leaf(), columns()])])
    blocks.splice(randomBelow(blocks.length + 1), 0, sometimesConditional(block));
  return { head: "<mjml>", body: createBlock({ kind: "body" }, {}, blocks) };
}

/** What is stored of a design: everything but its blocks' IDs. */
export const withoutIds = (design: Design | undefined): unknown =>
  JSON.parse(JSON.stringify(design ?? null, (key, value: unknown) => (key === "id" ? undefined : value)));
