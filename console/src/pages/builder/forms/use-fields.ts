// The fields that make sense at a place in the journey.
import { type Path, type Value, stepSignalTypes, textOf, valueAt } from "../../../document";
import { useMemo } from "react";
import { useSignalTitles } from "../../../api/signals/signal-titles";
import { isToMembers } from "../../../document/members";
import { useRoute } from "../../../routing";
import { type SignalFieldGroup, listOfferedFields, signalFieldGroups } from "../signal-data/offers";
import { useForm } from "./context";

const stageChangeFields = ["stage_title", "previous_stage_title", "owner", "url"].map((name) => `execution.${name}`);

/** The signal types of the innermost trigger or step around a path. */
export function enclosingSignalTypes(root: Value, path: Path): string[] {
  for (let length = path.length; length > 0; length -= 1) {
    const owner = valueAt(root, path.slice(0, length));
    const isStep = path[length - 2] === "all" || path[length - 2] === "sequence";
    const types = isStep
      ? stepSignalTypes(owner)
      : ["on", "all", "sequence", "absent", "idle"].flatMap((key) => stepSignalTypes(valueAt(owner, [key])));
    if (types.length > 0) return types;
  }
  return [];
}

export const customerLinkGroup = {
  name: "For colleagues",
  fields: [{ expression: "execution.url", title: "Link to the customer" }],
};

/** Whether the text at a path belongs to a task, or to an email for staff. Only they can open the console. */
export function isForColleagues(root: Value, path: Path): boolean {
  const body = valueAt(root, path.slice(0, -1));
  const to = textOf(valueAt(body, ["to"]));
  const isInternal = valueAt(body, ["internal"]) ?? (to !== "" && !to.includes("{{"));
  return path.at(-2) === "task" || (path.at(-2) === "email" && isInternal === true);
}

/** An account is a customer, so it can have any attribute but the ones that identify a person. */
export const accountFields = (fields: readonly string[]) =>
  fields
    .filter((field) => /^customer\.(?!(?:id|email|phone)$)/.test(field))
    .map((field) => field.replace("customer", "account"));

/** In an email to members, `customer` is the member, and the account's own fields are under `account`. */
export function useAvailableFields(path: Path): string[] {
  const { value } = useForm();
  const fields = useExecutionFields(path);
  const email = path.slice(0, path.indexOf("email") + 1);
  return isToMembers(valueAt(value, email)) ? [...fields, ...accountFields(fields)] : fields;
}

/**
 * The fields available at a path. Timers have no signal fields, but repeats and reminders have a round number. Under a
 * trigger, only the properties of its own signals are offered.
 */
function useExecutionFields(path: Path): string[] {
  const { known, value } = useForm();
  const inStage = path[0] === "stages" ? path[2] : path[0];
  const hasRound = (inStage === "repeat" || inStage === "remind") && (path.includes("do") || path.at(-1) === "when");
  const isTimer = inStage === "repeat" || inStage === "remind" || inStage === "deadline";
  const others = known.fields.filter((field) => !field.startsWith("signal."));
  if (inStage === "on_move") return [...stageChangeFields, ...others];
  if (inStage === "owner") return others;
  if (isTimer) return hasRound ? ["round", ...others] : others;
  const own = enclosingSignalTypes(value, path).flatMap((type) => known.properties.get(type) ?? []);
  // A step without a trigger of its own has no signal. It reads earlier ones through `useSignalFields`.
  const hasSignal = path[0] !== "stages" || enclosingSignalTypes(value, path).length > 0;
  const mentioned = known.fields.filter((field) => hasSignal && field.startsWith("signal."));
  const properties = own.length > 0 ? [...new Set(own), "signal.source"] : mentioned;
  return path.at(-1) === "where" || path[0] === "variables" ? [...properties, ...others] : [...others, ...properties];
}

/** The fields of the trigger, and of the signals that earlier steps waited for. */
export function useSignalFields(path: Path): SignalFieldGroup[] {
  const { journey, value, known, signalData } = useForm();
  const { received } = known;
  const { meanings } = signalData;
  const titles = useSignalTitles(useRoute().workspace);
  const offered = useMemo(
    () => listOfferedFields(journey, value, received, meanings),
    [journey, value, received, meanings],
  );
  return signalFieldGroups(journey, offered, path, titles.of);
}
