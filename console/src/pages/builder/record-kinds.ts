// The four actions that change a record in another application. The builder offers them as one.
import { type Path, parsePlainValue, valueAt } from "../../document";
import { renameKey } from "../../document/reshape";
import { type Edit, setOrRemove, combineEdits } from "./edits";

/** The keys of each kind, apart from `to` and `record`. */
export const recordKeys = {
  update: ["id", "fields"],
  create: ["fields"],
  convert: ["id", "into", "fields"],
  tag: ["id", "add", "remove"],
};

export type RecordKind = keyof typeof recordKeys;

export const isRecordKind = (kind: string): kind is RecordKind => Object.hasOwn(recordKeys, kind);

/** Changes the kind of the action at a path, and keeps the values that still apply. */
export const changeRecordKind =
  (action: Path, from: RecordKind, to: RecordKind): Edit =>
  (text) => {
    const body = [...action, from];
    const valueOf = (key: string) => valueAt(parsePlainValue(text), [...body, key]);
    const dropped = recordKeys[from].filter((key) => !recordKeys[to].includes(key) && valueOf(key) !== undefined);
    return combineEdits(
      ...dropped.map((key) => setOrRemove([...body, key], undefined)),
      // An unnamed result goes by its action's kind, and conditions refer to that name.
      ...(valueOf("await") === true ? [setOrRemove([...body, "await"], from)] : []),
      (now) => ({
        changes: renameKey(now, body, to),
        ...(dropped.length > 0 && { notice: "Values that no longer apply were removed. Press Ctrl Z to undo." }),
      }),
    )(text);
  };
