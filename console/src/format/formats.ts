// Applies the user's time zone and formats. Without a login they are kept in the browser.
import { setNumberLocale } from "./numbers";
import { setClock } from "./times";

/** An empty field follows the browser. */
export interface Formats {
  timeZone: string;
  numberFormat: string;
  dateFormat: string;
  timeFormat: string;
}

const fields = ["timeZone", "numberFormat", "dateFormat", "timeFormat"] as const;

export function applyFormats({ timeZone, numberFormat, dateFormat, timeFormat }: Formats) {
  setNumberLocale(undefined, numberFormat);
  setClock({ zone: timeZone || undefined, dateFormat, twelveHours: timeFormat === "12h" });
}

export function browserFormats(): Formats {
  const formats = { timeZone: "", numberFormat: "", dateFormat: "", timeFormat: "" };
  try {
    for (const field of fields) formats[field] = localStorage.getItem(field) ?? "";
  } catch {
    // Storage is turned off.
  }
  return formats;
}

export function saveBrowserFormats(formats: Formats) {
  try {
    for (const field of fields) localStorage.setItem(field, formats[field]);
  } catch {
    // Storage is turned off.
  }
}
