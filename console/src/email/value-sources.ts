// Where the values in a preview come from.
import type { PreviewTemplateResponse } from "../api/messaging/templates";

export interface ValueSources extends Pick<PreviewTemplateResponse, "examples" | "exampleGap"> {
  /** The values that are made up, such as `customer.name`. */
  invented: readonly string[];
}

/**
 * Whether a preview without a customer lacks only values that real readers may well have, so that samples can stand in.
 * A field that is missing from a real signal's value is a real failure.
 */
export function lacksOnlySamples({ missing, providedVars }: Pick<PreviewTemplateResponse, "missing" | "providedVars">) {
  const isProvided = (name: string) => providedVars.includes(/^vars\.(\w+)/.exec(name)?.[1] ?? "");
  return (
    missing.length > 0 && missing.every((name) => /^(?:vars|customer|purchases)\b/.test(name) && !isProvided(name))
  );
}

/** The fields in the `{{ … }}` of a text, such as `vars.total` and `signal.data.id`. */
export const fieldsShownIn = (text: string) =>
  [...text.matchAll(/\{\{-?\s*([A-Za-z_][\w.]*)/g)].map(([, name = ""]) => name);
