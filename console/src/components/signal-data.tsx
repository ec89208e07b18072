// The data that an enrolment gives everyone's signal, whether the people come from a file or an audience.
import { useState } from "react";
import { formatList } from "../format/numbers";
import { formatLocalTime, parseLocalTime, zoneName } from "../format/times";
import { TextField } from "./field";

/** A typed value as JSON. Numbers, `true` and `false` keep their type unless they are in quotes. */
function toJsonValue(text: string): string {
  const isLiteral = /^(true|false|-?(0|[1-9]\d{0,14})(\.\d+)?)$/.test(text);
  return isLiteral ? text : JSON.stringify(/^"(.*)"$/.exec(text)?.[1] ?? text);
}

/** A typed time with its UTC offset, so that a message which prints it shows the same hour. Empty if it is invalid. */
function withUtcOffset(text: string): string {
  const time = parseLocalTime(text);
  if (!time) return "";
  const local = formatLocalTime(time);
  const offset = Date.parse(`${local}Z`) - time.getTime();
  return `${local}:00${offset < 0 ? "-" : "+"}${new Date(Math.abs(offset)).toISOString().slice(11, 16)}`;
}

/** The text that gives this value when it is typed. */
function toTypedText(value: unknown, isTime: boolean): string {
  if (typeof value !== "string") return JSON.stringify(value);
  if (isTime && !Number.isNaN(Date.parse(value))) return formatLocalTime(Date.parse(value));
  return toJsonValue(value) === JSON.stringify(value) ? value : `"${value}"`;
}

/** An input for each of the fields in `names`, and their values as a JSON object that omits the empty ones. */
export function useSignalData(
  names: readonly string[] = [],
  timeNames: readonly string[] = [],
  initial: Record<string, unknown> = {},
) {
  const [first] = useState(() => new Map(Object.entries(initial)));
  const [typed, setTyped] = useState<ReadonlyMap<string, string>>(new Map());
  const textOf = (name: string) => typed.get(name) ?? toTypedText(first.get(name) ?? "", timeNames.includes(name));
  const valueOf = (name: string) => {
    const text = textOf(name).trim();
    return timeNames.includes(name) ? withUtcOffset(text) : text;
  };
  const given = names.filter((name) => valueOf(name) !== "");

  return {
    json: `{${given.map((name) => `${JSON.stringify(name)}:${toJsonValue(valueOf(name))}`).join(",")}}`,
    missing: names.filter((name) => !given.includes(name)),
    inputs: names.map((name) => (
      <TextField
        key={name}
        label={name}
        type={timeNames.includes(name) ? "datetime-local" : "text"}
        hint={timeNames.includes(name) && `In ${zoneName()}`}
        value={textOf(name)}
        onChange={({ target }) => setTyped(new Map(typed).set(name, target.value))}
      />
    )),
  };
}

export const missingFieldsWarning = (missing: readonly string[]) =>
  `The journey reads ${formatList(missing.map((name) => `“${name}”`))}, which you have not provided. Messages and waits that need a missing field will not work, unless another signal provides it.`;
