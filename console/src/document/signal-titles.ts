/** Puts the titles of signal types into sentences. */

export type SignalTitles = ReadonlyMap<string, string>;

/** Replaces dotted types with their titles, in quotation marks. A type without a dot could be an ordinary word. */
export const withSignalTitles = (text: string, titles: SignalTitles) =>
  text.replace(/[\w-]+(?:\.[\w-]+)+/g, (type) => (titles.has(type) ? `“${titles.get(type)}”` : type));
