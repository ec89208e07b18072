import { createContext, use } from "react";
import { type Journey, type Path, type Value, valueAt } from "../../../document";
import type { DiagramSelection } from "../../../components/drawing";
import { type Edit, setOrRemove } from "../edits";
import type { SignalDataContext } from "../signal-data/sync";
import type { WorkspaceVocabulary } from "../use-known";
import type { LocatedProblem } from "../use-problems";

/** What every form needs. Forms hold no values of their own: they read `value` and edit the text through `act`. */
export interface FormContextValue {
  journey: Journey;
  value: Value;
  known: WorkspaceVocabulary;
  signalData: SignalDataContext;
  /** The IDs of other journeys; undefined once this one is published and its ID is fixed. */
  takenIds: readonly string[] | undefined;
  publishedStages: readonly string[];
  problems: readonly LocatedProblem[];
  /** The list items on this path are expanded. */
  opened: Path;
  open: (path: Path) => void;
  /** `join` merges the edit with the previous undo step. */
  act: (edit: Edit, join?: boolean) => void;
  select: (chosen: DiagramSelection | undefined) => void;
  showProblem: (problem: LocatedProblem) => void;
}

export const FormContext = createContext<FormContextValue | undefined>(undefined);

export function useForm(): FormContextValue {
  const form = use(FormContext);
  if (!form) throw new Error("a form is rendered outside the builder");
  return form;
}

/** The value at a path and its setter. Setting undefined removes the key. */
export function useValue(path: Path): [Value | undefined, (value: Value | undefined, join?: boolean) => void] {
  const { value, act } = useForm();
  return [valueAt(value, path), (next, join) => act(setOrRemove(path, next), join)];
}
