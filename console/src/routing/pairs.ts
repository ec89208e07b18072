// Encodes key-value pairs in the URL fragment, readably and in a fixed order. Browsers don't send it to the server.
export type Pair = readonly [key: string, value: string];

function encodeFragmentPart(text: string): string {
  // These characters are safe in a fragment, and URLs are easier to read if they are not escaped.
  return encodeURIComponent(text).replace(/%(40|3A|2C|2F|3E|20)/g, (code) =>
    code === "%20" ? "+" : decodeURIComponent(code),
  );
}

function decodeFragmentPart(text: string): string {
  try {
    return decodeURIComponent(text.replaceAll("+", " "));
  } catch {
    return text; // A handwritten URL may contain a lone percent sign.
  }
}

export function writePairs(pairs: readonly Pair[]): string {
  return pairs.map(([key, value]) => `${encodeFragmentPart(key)}=${encodeFragmentPart(value)}`).join("&");
}

export function readPairs(text: string): Pair[] {
  return text
    .replace(/^#/, "")
    .split("&")
    .filter((part) => part !== "")
    .map((part) => {
      const cut = part.indexOf("=");
      return cut < 0
        ? ([decodeFragmentPart(part), ""] as const)
        : ([decodeFragmentPart(part.slice(0, cut)), decodeFragmentPart(part.slice(cut + 1))] as const);
    });
}
