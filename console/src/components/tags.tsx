// Shows customers' tags, and asks which to add or remove.
import { type ReactNode, useId, useState } from "react";
import { Chip } from "./chip";
import { ConfirmDialog } from "./dialog";
import { TextField } from "./field";
import { bindInput } from "./submit";
import style from "./tags.module.css";
import { useActorFields } from "./who";

export const TagChips = ({ tags, remove }: { tags: readonly string[]; remove?: (tag: string) => void }) => (
  <span className={style.tags}>
    {[...new Set(tags)].map((tag) => (
      <Chip key={tag} description={`tag ${tag}`} remove={remove && (() => remove(tag))}>
        {tag}
      </Chip>
    ))}
  </span>
);

/** Splits typed text at its commas, unless it is a known tag that contains one. */
export const splitTags = (typed: string, known: readonly string[] = []) =>
  known.includes(typed) ? [typed] : typed.split(",").flatMap((tag) => tag.trim() || []);

interface TagsInputProps {
  typed: string;
  set: (typed: string) => void;
  suggestions: readonly string[] | undefined;
}

export function TagsInput({ typed, set, suggestions }: TagsInputProps) {
  const list = useId();
  return (
    <>
      <TextField data-first label="Tags" hint="Separate tags with commas." list={list} {...bindInput(typed, set)} />
      <datalist id={list}>
        {[...new Set(suggestions)].map((tag) => (
          <option key={tag} value={tag} />
        ))}
      </datalist>
    </>
  );
}

export type TagOperation = "add" | "remove";

interface ChangeTagsDialogProps {
  operation: TagOperation;
  /** Whose tags change, such as "3 customers". */
  whose: string;
  initialTag?: string;
  suggestions: readonly string[] | undefined;
  apply: (change: { add?: string[]; remove?: string[]; actor: string }) => Promise<void>;
  close: () => void;
  children?: ReactNode;
}

export function ChangeTagsDialog({
  operation,
  whose,
  initialTag = "",
  suggestions,
  apply,
  close,
  children,
}: ChangeTagsDialogProps) {
  const who = useActorFields({ why: false });
  const [typed, setTyped] = useState(initialTag);
  const tags = splitTags(typed, suggestions);
  const noun = tags.length > 1 ? "tags" : "tag";
  const isAdding = operation === "add";
  return (
    <ConfirmDialog
      title={isAdding ? `Add ${noun} to ${whose}` : `Remove ${noun} from ${whose}`}
      verb={`${isAdding ? "Add" : "Remove"} ${noun}`}
      needs={[...(tags.length === 0 ? ["a tag"] : []), ...who.needs]}
      close={close}
      act={() => apply({ [operation]: tags, actor: who.actor() })}
      done={`${isAdding ? "Added" : "Removed"} ${tags.join(", ")}`}
    >
      {children}
      <TagsInput typed={typed} set={setTyped} suggestions={suggestions} />
      <p>Audiences and journeys that test the {noun} react to this change, and may send messages.</p>
      {who.fields}
    </ConfirmDialog>
  );
}
