import type { Action } from "../../document";
import { decimal } from "../../words/numbers";

/** A time in one unit, so that cards can be compared: "5.6 d". */
export function days(seconds: number): string {
  if (seconds >= 86_400 * 0.1) return `${decimal(seconds / 86_400)} d`;
  if (seconds >= 3_600 * 0.5) return `${decimal(seconds / 3_600)} h`;
  if (seconds >= 60) return `${decimal(seconds / 60)} min`;
  return `${decimal(seconds)} s`;
}

/** "Email: Cart reminder, every 3 days". */
export const actionWords = ({ label, timing }: Action) => (timing === undefined ? label : `${label}, ${timing}`);
