// Applies the user's time zone and formats. Without a login they are kept in the browser.
import { setNumberLocale } from "./numbers";
import { setClockSettings } from "./times";

/** An empty field follows the browser. */
export interface FormatPreferences {
  timeZone: string;
  numberFormat: string;
  dateFormat: string;
  timeFormat: string;
}

const preferenceKeys = ["timeZone", "numberFormat", "dateFormat", "timeFormat"] as const;

export function applyFormats({ timeZone, numberFormat, dateFormat, timeFormat }: FormatPreferences) {
  setNumberLocale(undefined, numberFormat);
  setClockSettings({ zone: timeZone || undefined, dateFormat, twelveHours: timeFormat === "12h" });
}

export function browserFormats(): FormatPreferences {
  const formats = { timeZone: "", numberFormat: "", dateFormat: "", timeFormat: "" };
  try {
    for (const field of preferenceKeys) formats[field] = localStorage.getItem(field) ?? "";
  } catch {
    // Storage is turned off.
  }
  return formats;
}

export function saveBrowserFormats(formats: FormatPreferences) {
  try {
    for (const field of preferenceKeys) localStorage.setItem(field, formats[field]);
  } catch {
    // Storage is turned off.
  }
}
