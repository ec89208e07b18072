// The encodings of text files. A file is UTF-8 unless its byte order mark or the user names another; nothing guesses.
import type { ApiError } from "../format/api-error";

/** Each encoding's WHATWG label, which both the server and `TextDecoder` take, and its name for the user. */
export const encodings = [
  ["utf-8", "Unicode (UTF-8)"],
  ["windows-1252", "Western European (Windows-1252)"],
  ["iso-8859-15", "Western European (ISO-8859-15)"],
  ["macintosh", "Western European (Mac Roman)"],
  ["windows-1250", "Central European (Windows-1250)"],
  ["iso-8859-2", "Central European (ISO-8859-2)"],
  ["windows-1257", "Baltic (Windows-1257)"],
  ["windows-1251", "Cyrillic (Windows-1251)"],
  ["koi8-r", "Cyrillic (KOI8-R)"],
  ["windows-1253", "Greek (Windows-1253)"],
  ["windows-1254", "Turkish (Windows-1254)"],
  ["windows-1255", "Hebrew (Windows-1255)"],
  ["windows-1256", "Arabic (Windows-1256)"],
  ["windows-874", "Thai (Windows-874)"],
  ["windows-1258", "Vietnamese (Windows-1258)"],
  ["shift_jis", "Japanese (Shift JIS)"],
  ["euc-jp", "Japanese (EUC-JP)"],
  ["euc-kr", "Korean (EUC-KR)"],
  ["gb18030", "Simplified Chinese (GBK, GB18030)"],
  ["big5", "Traditional Chinese (Big5)"],
  ["utf-16le", "Unicode (UTF-16 LE)"],
  ["utf-16be", "Unicode (UTF-16 BE)"],
] as const;

export interface TextFile {
  name: string;
  content: Uint8Array;
  /** The label that the user chose. Empty until then. */
  encoding: string;
}

/** A file on the server, which has picked the lines that depend on its encoding. */
export interface SampledFile extends Omit<TextFile, "content"> {
  sample: readonly { number: number; bytes: Uint8Array }[];
}

const MAX_PREVIEW_LINES = 5;
const EXCERPT_CHARACTERS_BEFORE = 40;
const EXCERPT_CHARACTERS = 120;

const byteOrderMarks = [
  ["utf-8", [0xef, 0xbb, 0xbf]],
  ["utf-16le", [0xff, 0xfe]],
  ["utf-16be", [0xfe, 0xff]],
] as const;

/** As on the server, a byte order mark takes precedence over the user's choice. */
function encodingOf({ content, encoding }: TextFile): string {
  const marked = byteOrderMarks.find(([, mark]) => mark.every((byte, at) => content[at] === byte));
  return marked?.[0] ?? (encoding || "utf-8");
}

/** Bytes that the encoding cannot read become U+FFFD. */
const decodeLines = (file: TextFile) => new TextDecoder(encodingOf(file)).decode(file.content).split(/\r\n?|\n/);

/** UTF-16 without a byte order mark can be valid UTF-8, but then it is full of NULs. */
const isUnreadable = (line: string) => line.includes("\ufffd") || line.includes("\0");

const NON_ASCII_PATTERN = /\P{ASCII}/u;

/** The server's message, if it refused a file because of its encoding. */
export const encodingRefusal = (error: ApiError | undefined): string | undefined =>
  error?.cause === "wrong_encoding" ? (error.fields[0]?.description ?? error.detail ?? error.title) : undefined;

/** Decodes a file that the console sends as text. The server decodes the others. */
export function decodeTextFile(file: TextFile): { text: string; refusal?: string } {
  const encoding = encodingOf(file);
  try {
    return { text: new TextDecoder(encoding, { fatal: true }).decode(file.content) };
  } catch {
    const line = decodeLines(file).findIndex(isUnreadable) + 1;
    const problem = `line ${line} is not valid ${encoding.toUpperCase()}`;
    return { text: "", refusal: `${problem}; save the file as UTF-8, or choose its encoding` };
  }
}

/** The part of a line around its first character that depends on the encoding. */
function excerpt(line: string): string {
  const from = Math.max(0, line.search(NON_ASCII_PATTERN) - EXCERPT_CHARACTERS_BEFORE);
  const to = from + EXCERPT_CHARACTERS;
  const text = line.slice(from, to).replaceAll("\0", "\ufffd");
  return `${from > 0 ? "…" : ""}${text}${to < line.length ? "…" : ""}`;
}

/**
 * The first lines that are not UTF-8, as the file's encoding reads them. If another line has accents in valid UTF-8,
 * the first such line is included, so that the user sees how the choice garbles it.
 */
export function previewLines(file: TextFile | SampledFile): { number: number; text: string }[] {
  if ("sample" in file) {
    const decoder = new TextDecoder(file.encoding || "utf-8");
    return file.sample.map(({ number, bytes }) => ({ number, text: excerpt(decoder.decode(bytes).trimEnd()) }));
  }

  const asUtf8 = decodeLines({ ...file, encoding: "" });
  const unreadable = asUtf8.flatMap((line, index) => (isUnreadable(line) ? index : [])).slice(0, MAX_PREVIEW_LINES);
  const readable = asUtf8.findIndex((line) => NON_ASCII_PATTERN.test(line) && !isUnreadable(line));

  const lines = decodeLines(file);
  return [...unreadable, readable]
    .toSorted((a, b) => a - b)
    .flatMap((index) => (lines[index] ? { number: index + 1, text: excerpt(lines[index]) } : []));
}
