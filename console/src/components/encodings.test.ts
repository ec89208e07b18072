import { expect, test } from "vitest";
import { clientSideError } from "../format/api-error";
import { decodeTextFile, encodingRefusal, encodings, previewLines } from "./encodings";

/** Each character of `bytes` is one byte. */
const file = (bytes: string, encoding = "") => ({ name: "a.csv", content: Buffer.from(bytes, "latin1"), encoding });

const preview = (bytes: string, encoding = "") =>
  previewLines(file(bytes, encoding)).map(({ number, text }) => `${number} ${text}`);

const polish = "Name\r\nAnn\r\n\xa3ukasz\r\nBo\r\nMa\xb3gorzata\r\n";

test("every encoding in the list has a decoder of that name", () => {
  for (const [label] of encodings) expect(new TextDecoder(label).encoding).toBe(label);
});

test("the preview shows the lines that are not UTF-8, in the chosen encoding", () => {
  expect(preview(polish)).toEqual(["3 \ufffdukasz", "5 Ma\ufffdgorzata"]);
  expect(preview(polish, "windows-1252")).toEqual(["3 £ukasz", "5 Ma³gorzata"]);
  expect(preview(polish, "windows-1250")).toEqual(["3 Łukasz", "5 Małgorzata"]);
  expect(preview("Name\r\x93\x63\x92\x86\r", "shift_jis")).toEqual(["2 田中"]);
});

test("the preview of a file that mixes encodings shows that the choice garbles its UTF-8", () => {
  expect(preview("Zo\xc3\xab\nRen\xe9\nChlo\xc3\xab", "windows-1252")).toEqual(["1 ZoÃ«", "2 René"]);
});

test("the preview shows five lines, and of a long line only the part that matters", () => {
  expect(preview("\xe9\n".repeat(100))).toHaveLength(5);
  expect(preview(`${"a".repeat(500)}\xe9${"b".repeat(500)}`, "windows-1252")).toEqual([
    `1 …${"a".repeat(40)}é${"b".repeat(79)}…`,
  ]);
});

test("the preview of a file on the server decodes the lines that the server picked", () => {
  const sample = [{ number: 3, bytes: Buffer.from("\xa3ukasz\r", "latin1") }];
  expect(previewLines({ name: "a.zip", encoding: "windows-1250", sample })).toEqual([{ number: 3, text: "Łukasz" }]);
});

test("UTF-16 without a byte order mark has a preview, although its bytes are valid UTF-8", () => {
  expect(preview("a\0\n\0b\0")).toEqual(["1 a\ufffd", "2 \ufffdb\ufffd"]);
  expect(preview("a\0\n\0b\0", "utf-16le")).toEqual(["1 a", "2 b"]);
});

test("a text file is UTF-8 unless its byte order mark or the user names another encoding", () => {
  expect(decodeTextFile(file("Zo\xc3\xab"))).toEqual({ text: "Zoë" });
  expect(decodeTextFile(file("\xff\xfeZ\0o\0\xeb\0"))).toEqual({ text: "Zoë" });
  expect(decodeTextFile(file("Zo\xeb", "windows-1252"))).toEqual({ text: "Zoë" });
  expect(decodeTextFile(file("\xef\xbb\xbfZo\xc3\xab", "windows-1252"))).toEqual({ text: "Zoë" });
});

test("other bytes are refused with their line and both remedies", () => {
  expect(decodeTextFile(file(polish)).refusal).toBe(
    "line 3 is not valid UTF-8; save the file as UTF-8, or choose its encoding",
  );
});

test("the server's refusal is recognised by its reason", () => {
  const error = { ...clientSideError("Invalid input", ""), fields: [{ field: "file", description: "line 2" }] };
  expect(encodingRefusal({ ...error, cause: "wrong_encoding" })).toBe("line 2");
  expect(encodingRefusal(error)).toBeUndefined();
});
