// Rewords the server's reasons for skipping a message. They are stored as sentences, in the terms of the journey's code.
import { formatList, pluralise } from "./numbers";
import { humaniseId } from "./states";

const units: Record<string, string> = { s: "second", m: "minute", h: "hour", d: "day", w: "week" };

const spellOut = (duration: string) =>
  [...duration.matchAll(/(\d+)(\w)/g)]
    .map(([, count, unit = ""]) => pluralise(Number(count), units[unit] ?? unit))
    .join(" ");

function describeCap(count: string, channels: string, within: string, limit: string): string {
  const messages =
    channels === "email"
      ? pluralise(Number(count), "email")
      : `${pluralise(Number(count), "message")} by ${formatList(channels.split(", "), "or")}`;
  return `the customer had already been sent ${messages} in ${spellOut(within)}, and your frequency cap allows ${limit}`;
}

export const describeSkipReason = (reason: string) =>
  reason
    .replace(
      /the customer got (\d+) of (.+?) within (\w+): at most (\d+) are allowed/,
      (_, count: string, channels: string, within: string, limit: string) =>
        describeCap(count, channels, within, limit),
    )
    .replace(/(?<=\b(?:within|at most) )(?:\d+[smhdw])+\b/g, spellOut)
    .replace(/(?<=\b(?:topic|stage) )`([\w-]+)`/g, (_, name: string) => `“${humaniseId(name)}”`);
