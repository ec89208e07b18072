import { inflateRawSync } from "node:zlib";
import { expect, test } from "vitest";
import { createWorkbook } from "./workbook";

async function firstSheetXml(workbook: Blob): Promise<string> {
  const name = "xl/worksheets/sheet1.xml";
  const archive = Buffer.from(await workbook.arrayBuffer());
  // In a ZIP archive, a file's data follows its name.
  return inflateRawSync(archive.subarray(archive.indexOf(name) + name.length)).toString();
}

test("text stays text, with every one of its characters", async () => {
  const cells = ["007", "=1+1", "m\ufffdller@example.com", "01\x1d21"];
  const xml = await firstSheetXml(await createWorkbook([cells]));
  const texts = [...xml.matchAll(/t="inlineStr"><is><t [^>]*>([^<]*)/g)].map(([, text]) => text);
  expect(texts).toEqual(["007", "=1+1", "m\ufffdller@example.com", "01_x001d_21"]);
});
