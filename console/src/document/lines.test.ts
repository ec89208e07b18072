import { expect, test } from "vitest";
import { diffLines } from "./lines";

test("a line diff shows added and removed lines with context", () => {
  const text = "a\nb\nc\nd\ne\nf\ng\nh\n";
  expect(diffLines(text, text)).toEqual([]);
  const shown = diffLines(text, text.replace("d\n", "x\ny\n").replace("h\n", "")).map((l) =>
    l ? `${l.sign}${l.number} ${l.text}` : "…",
  );
  expect(shown).toEqual(["…", " 2 b", " 3 c", "-4 d", "+4 x", "+5 y", " 6 e", " 7 f", " 8 g", "-8 h", " 9 "]);
});
