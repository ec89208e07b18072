// Writes an Excel workbook. Its cells have types, so identifiers such as 007 stay text and nothing runs as a formula.
//
// `write-excel-file` (4.1) would change exported values: it silently deletes control characters and U+FFFD. The garbled
// address m\uFFFDller@example.com would become mller@example.com, which may be somebody else's.
import type { Cell } from "./csv";

/** Excel's limits. Further rows go on another sheet. */
const MAX_SHEET_ROWS = 1_048_576;
const MAX_CELL_LENGTH = 32_767;

const SCHEMAS_URL = "http://schemas.openxmlformats.org";
const mainNamespace = `xmlns="${SCHEMAS_URL}/spreadsheetml/2006/main"`;
const RELATIONSHIPS_NAMESPACE = `${SCHEMAS_URL}/officeDocument/2006/relationships`;
const MEDIA_TYPE_PREFIX = "application/vnd.openxmlformats-officedocument.spreadsheetml";

/** The styles 1 to 3 are for text, times and headings. */
const stylesXml = `<styleSheet ${mainNamespace}>
<numFmts><numFmt numFmtId="164" formatCode="yyyy-mm-dd hh:mm:ss"/></numFmts>
<fonts><font><sz val="11"/><name val="Calibri"/></font><font><b/><sz val="11"/><name val="Calibri"/></font></fonts>
<fills><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>
<borders><border/></borders><cellStyleXfs><xf/></cellStyleXfs>
<cellXfs><xf/><xf numFmtId="49" applyNumberFormat="1"/><xf numFmtId="164" applyNumberFormat="1"/><xf fontId="1" applyFont="1"/></cellXfs>
<cellStyles><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles></styleSheet>`;

/** Excel writes the characters that XML cannot hold as `_x0001_`, so text of that form needs escaping too. */
const escapeXml = (text: string) =>
  text
    .slice(0, MAX_CELL_LENGTH)
    .replace(/[&<>]/g, (sign) => `&#${sign.charCodeAt(0)};`)
    .replace(/_(?=x[\da-f]{4}_)|[^\t\n -\ufffd]/gi, (unit) => `_x${unit.charCodeAt(0).toString(16).padStart(4, "0")}_`);

const columnName = (index: number): string =>
  (index < 26 ? "" : columnName(Math.floor(index / 26) - 1)) + String.fromCharCode(65 + (index % 26));

function rowXml(cells: readonly Cell[], index: number): string {
  const all = cells.map((cell, column) => {
    const at = `r="${columnName(column)}${index + 1}"`;
    if (cell === undefined || (typeof cell === "number" && !Number.isFinite(cell))) return "";
    if (typeof cell === "number") return `<c ${at}><v>${cell}</v></c>`;
    // Excel counts days, and 1 January 1970 is day 25,569.
    if (cell instanceof Date) return `<c ${at} s="2"><v>${25_569 + +cell / 86_400_000}</v></c>`;
    return `<c ${at} s="${index === 0 ? 3 : 1}" t="inlineStr"><is><t xml:space="preserve">${escapeXml(cell)}</t></is></c>`;
  });
  return `<row r="${index + 1}">${all.join("")}</row>`;
}

const sheetXml = (rows: readonly (readonly Cell[])[]) => [
  `<worksheet ${mainNamespace}><sheetViews><sheetView workbookViewId="0">`,
  `<pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/></sheetView></sheetViews>`,
  `<sheetFormatPr defaultColWidth="20" defaultRowHeight="15"/><sheetData>`,
  ...rows.map(rowXml),
  "</sheetData></worksheet>",
];

const relationshipsXml = (all: readonly (readonly [type: string, target: string])[]) => [
  `<Relationships xmlns="${SCHEMAS_URL}/package/2006/relationships">`,
  ...all.map(
    ([type, target], at) => `<Relationship Id="r${at}" Type="${RELATIONSHIPS_NAMESPACE}/${type}" Target="${target}"/>`,
  ),
  "</Relationships>",
];

const encodeU16 = (value: number) => [value & 0xff, (value >>> 8) & 0xff];
const encodeU32 = (value: number) => [...encodeU16(value), ...encodeU16(value >>> 16)];

/** A ZIP archive. The browser's gzip provides each file's compressed data and checksum. */
async function createZipArchive(files: readonly (readonly [name: string, parts: string[]])[]): Promise<BlobPart[]> {
  const entries: BlobPart[] = [];
  const directory: number[] = [];
  let offset = 0;
  for (const [path, parts] of files) {
    const text = new Blob(['<?xml version="1.0" encoding="UTF-8" standalone="yes"?>\n', ...parts]);
    const compressed = new Response(text.stream().pipeThrough(new CompressionStream("gzip")));
    const gzip = new Uint8Array(await compressed.arrayBuffer());
    const [data, checksum] = [gzip.subarray(10, -8), gzip.subarray(-8, -4)];
    const name = new TextEncoder().encode(path);
    // Version 2.0, no flags, deflate, and the date 1980-01-01.
    const format = [20, 0, 8, 0, 33].flatMap(encodeU16);
    const fields = [
      ...format,
      ...checksum,
      ...encodeU32(data.length),
      ...encodeU32(text.size),
      ...encodeU16(name.length),
      ...encodeU16(0),
    ];
    const header = Uint8Array.from([...encodeU32(0x04034b50), ...fields, ...name]);
    directory.push(
      ...encodeU32(0x02014b50),
      ...encodeU16(20),
      ...fields,
      ...[0, 0, 0, 0, 0].flatMap(encodeU16),
      ...encodeU32(offset),
      ...name,
    );
    entries.push(header, data);
    offset += header.length + data.length;
  }
  const counts = [0, 0, files.length, files.length].flatMap(encodeU16);
  const end = [
    ...encodeU32(0x06054b50),
    ...counts,
    ...encodeU32(directory.length),
    ...encodeU32(offset),
    ...encodeU16(0),
  ];
  return [...entries, Uint8Array.from([...directory, ...end])];
}

/** A workbook of a table whose first row has the headings. */
export async function createWorkbook([headings = [], ...rows]: readonly (readonly Cell[])[]): Promise<Blob> {
  const size = MAX_SHEET_ROWS - 1;
  const sheets = Array.from({ length: Math.max(1, Math.ceil(rows.length / size)) }, (_, at) => ({
    path: `worksheets/sheet${at + 1}.xml`,
    xml: sheetXml([headings, ...rows.slice(at * size, (at + 1) * size)]),
  }));
  const override = (path: string, type: string) =>
    `<Override PartName="/xl/${path}" ContentType="${MEDIA_TYPE_PREFIX}.${type}+xml"/>`;
  const parts = await createZipArchive([
    [
      "[Content_Types].xml",
      [
        `<Types xmlns="${SCHEMAS_URL}/package/2006/content-types">`,
        `<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>`,
        override("workbook.xml", "sheet.main"),
        override("styles.xml", "styles"),
        ...sheets.map(({ path }) => override(path, "worksheet")),
        "</Types>",
      ],
    ],
    ["_rels/.rels", relationshipsXml([["officeDocument", "xl/workbook.xml"]])],
    [
      "xl/workbook.xml",
      [
        `<workbook ${mainNamespace} xmlns:r="${RELATIONSHIPS_NAMESPACE}"><bookViews><workbookView/></bookViews><sheets>`,
        ...sheets.map((_, at) => `<sheet name="Sheet${at + 1}" sheetId="${at + 1}" r:id="r${at}"/>`),
        "</sheets></workbook>",
      ],
    ],
    [
      "xl/_rels/workbook.xml.rels",
      relationshipsXml([...sheets.map(({ path }) => ["worksheet", path] as const), ["styles", "styles.xml"]]),
    ],
    ["xl/styles.xml", [stylesXml]],
    ...sheets.map(({ path, xml }): [string, string[]] => [`xl/${path}`, xml]),
  ]);
  return new Blob(parts, { type: `${MEDIA_TYPE_PREFIX}.sheet` });
}
