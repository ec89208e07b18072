import { expect, test } from "vitest";
import { type Block, createBlock, isLeaf } from "./model";
import { addBlock, neighbouringPosition, placeBlock, withColumnWidths } from "./tree";

const button = (label: string) => createBlock({ kind: "button", label });
const body = (...blocks: Block[]) => createBlock({ kind: "body" }, {}, blocks);
const row = (...blocks: Block[]) =>
  createBlock(
    { kind: "columns" },
    {},
    blocks.map((block) => createBlock({ kind: "column" }, {}, [block])),
  );

/** Draws a tree as `a[b|c]`. */
function sketch(block: Block): string {
  if (isLeaf(block)) return block.kind === "button" ? block.label : "_";
  return block.kind === "columns" ? `[${block.children.map(sketch).join("|")}]` : block.children.map(sketch).join("");
}

test("a block that is moved down step by step visits every position in the columns", () => {
  const moved = button("a");
  let root = body(moved, row(button("b"), button("c")));
  const visited = [];
  for (let next = neighbouringPosition(root, moved, 1); next; next = neighbouringPosition(root, moved, 1)) {
    root = placeBlock(root, moved, next);
    visited.push(sketch(root));
  }
  expect(visited).toEqual(["[ab|c]", "[ba|c]", "[b|ac]", "[b|ca]", "[b|c]a"]);
});

test("columns that are added from within columns go after them", () => {
  const selected = button("a");
  expect(sketch(addBlock(body(row(selected), button("z")), row(button("b")), selected.id))).toBe("[a][b]z");
});

test("a block that is added at an empty text takes its place", () => {
  const empty = createBlock({ kind: "text", content: [{ type: "paragraph" }] });
  expect(sketch(addBlock(body(row(empty, button("b"))), button("a"), empty.id))).toBe("[a|b]");
});

test("a row that gets fewer columns keeps all its blocks", () => {
  expect(sketch(withColumnWidths(row(button("a"), button("b"), button("c")), ["33%", "67%"]))).toBe("[a|bc]");
});
